// SPDX-License-Identifier: ISC
#include "lib/input/stick.h"

#include <arpa/inet.h>
#include <string.h>

#include "lib/base/step.h"
#include "lib/input/address.h"
#include "lib/input/name.h"
#include "lib/input/setting.h"
#include "lib/input/text.h"

enum { KEY_DIGITS = 64, SSID_MAX = 32, PASSWORD_MIN = 8, SERIAL_MAX = 128, LINE_SIZE_MAX = 4096 };

#define REFUSE(...) ppn_fail(failure, PPN_ERROR_INVALID, __VA_ARGS__)

static const char invite_start[] = "ppn1-";

/* ---- values: each check may put its value into the usual form ---- */

static enum ppn_error check_name(char *value, struct ppn_failure *failure)
{
    return input_new_name(value, failure);
}

static enum ppn_error check_host(char *value, struct ppn_failure *failure)
{
    char host[INPUT_HOST_MAX + 1];
    uint16_t port;
    enum ppn_error error = input_address(value, host, &port, failure);
    return error == PPN_OK ? input_address_plausible(host, failure) : error;
}

static bool is_key(const char *value)
{
    return strlen(value) == KEY_DIGITS &&
           input_only(input_string(value), INPUT_DIGITS "abcdefABCDEF");
}

static enum ppn_error check_key(char *value, struct ppn_failure *failure)
{
    return is_key(value) ? PPN_OK
                         : ppn_fail_with(failure, PPN_ERROR_INVALID, PPN_NEXT(SHOW_ADMIN_KEY),
                                         "give the 64 digits that \"{next}\" prints");
}

static enum ppn_error check_keyboard(char *value, struct ppn_failure *failure)
{
    if (strlen(value) != 2 || !input_only(input_string(value), INPUT_LETTERS))
        return REFUSE("give the two letters of a country, such as us, de or fr");
    for (; *value != '\0'; value++)
        *value = input_lower((uint8_t)*value);
    return PPN_OK;
}

static enum ppn_error check_wifi(char *value, struct ppn_failure *failure)
{
    return strlen(value) <= SSID_MAX
               ? PPN_OK
               : REFUSE("a network's name has at most 32 bytes; copy it from a phone's list");
}

static enum ppn_error check_password(char *value, struct ppn_failure *failure)
{
    return (strlen(value) >= PASSWORD_MIN && strlen(value) < KEY_DIGITS) || is_key(value)
               ? PPN_OK
               : REFUSE("it must have 8 to 63 characters, or 64 hexadecimal digits; for an open "
                        "network, leave it out");
}

/* Returns the number of bits in an IP address, or 0 if the text is not one. */
static unsigned address_bits(struct ppn_slice text)
{
    char copy[INET6_ADDRSTRLEN];
    struct in6_addr bytes;
    if (!input_copy(copy, sizeof(copy), text))
        return 0;
    if (inet_pton(AF_INET, copy, &bytes) == 1)
        return 32;
    return inet_pton(AF_INET6, copy, &bytes) == 1 ? 128 : 0;
}

static struct ppn_slice without_prefix(const char *address)
{
    return ppn_slice(address, strcspn(address, "/"));
}

static enum ppn_error check_address(char *value, struct ppn_failure *failure)
{
    char *prefix = value + without_prefix(value).size;
    unsigned bits = address_bits(without_prefix(value));
    uint16_t length;
    if (bits == 32 && *prefix == '\0')
        memcpy(prefix, "/24", sizeof("/24"));
    if (*prefix == '\0' || !input_port(prefix + 1, &length) || length > bits || prefix[1] == '0')
        return REFUSE("write it like 192.168.1.20/24 or 2001:db8::20/64, without leading zeros");
    return PPN_OK;
}

static enum ppn_error check_ip(char *value, struct ppn_failure *failure)
{
    return address_bits(input_string(value)) != 0
               ? PPN_OK
               : REFUSE("give one address, like 192.168.1.1 or 2001:db8::1, without leading zeros");
}

static enum ppn_error check_serial(char *value, struct ppn_failure *failure)
{
    return strlen(value) <= SERIAL_MAX
               ? PPN_OK
               : REFUSE("this is too long for a serial number; the machine's screen shows them");
}

static const struct {
    const char *name;
    enum ppn_error (*check)(char *value, struct ppn_failure *failure);
} keys[INPUT_STICK_KEYS] = {
    [INPUT_STICK_INVITE] = {"invite", NULL},
    [INPUT_STICK_SEED] = {"seed", check_host},
    [INPUT_STICK_FOUND] = {"found", check_name},
    [INPUT_STICK_NAME] = {"name", check_name},
    [INPUT_STICK_ADVERTISE] = {"advertise", check_host},
    [INPUT_STICK_ADMIN_KEY] = {"admin-key", check_key},
    [INPUT_STICK_RECOVERY_KEY] = {"recovery-key", check_key},
    [INPUT_STICK_KEYBOARD] = {"keyboard", check_keyboard},
    [INPUT_STICK_WIFI] = {"wifi", check_wifi},
    [INPUT_STICK_WIFI_PASSWORD] = {"wifi-password", check_password},
    [INPUT_STICK_ADDRESS] = {"address", check_address},
    [INPUT_STICK_GATEWAY] = {"gateway", check_ip},
    [INPUT_STICK_DNS] = {"dns", check_ip},
    [INPUT_STICK_ERASE] = {"erase", check_serial},
    [INPUT_STICK_ERASE_FOR_VMS] = {"erase-for-vms", check_serial},
};

const char *input_stick_key(enum input_stick_key key)
{
    return keys[key].name;
}

/* Returns INPUT_STICK_KEYS if there is no such key. */
static enum input_stick_key find_key(struct ppn_slice name)
{
    enum input_stick_key key = INPUT_STICK_INVITE;
    while (key < INPUT_STICK_KEYS && !input_is(name, keys[key].name))
        key++;
    return input_is(name, "token") ? INPUT_STICK_INVITE : key;
}

static bool is_printable(struct ppn_slice text)
{
    for (size_t i = 0; i < text.size; i++) {
        uint8_t byte = text.data[i];
        if (byte < ' ' || byte == 0x7f || (i > 0 && text.data[i - 1] == 0xc2 && byte < 0xa0))
            return false;
    }
    return true;
}

static enum ppn_error refuse_invite(enum ppn_error error, struct ppn_failure *failure)
{
    return error == PPN_ERROR_VERSION
               ? REFUSE("the invite is from a newer PPN; use a newer image")
               : REFUSE(
                     "the invite is incomplete or mistyped; copy all of it again, starting with %s",
                     invite_start);
}

static enum ppn_error check_value(const struct input_stick *stick, enum input_stick_key key,
                                  char *value, struct ppn_failure *failure)
{
    struct ppn_slice text = input_string(value);
    if (key == INPUT_STICK_INVITE) {
        enum ppn_error error = stick->check(value, NULL);
        return error == PPN_OK ? PPN_OK : refuse_invite(error, failure);
    }
    /* other errors would quote the value */
    if (text.size - input_find(text, invite_start) > PPN_NAME_MAX)
        return REFUSE("this is an invite; write it on a line of its own, after \"invite =\"");
    return keys[key].check(value, failure);
}

static const char not_utf8[] =
    "this is not UTF-8; save the file as UTF-8, which Notepad offers under Save As, Encoding";

enum ppn_error input_stick_set(struct input_stick *stick, struct ppn_slice key,
                               struct ppn_slice value, struct ppn_failure *failure)
{
    char text[INPUT_STICK_VALUE_MAX + 1];
    struct ppn_failure cause;
    enum input_stick_key found = find_key(key);
    if (input_utf8_size(key) < key.size)
        return REFUSE("%s", not_utf8);
    if (found == INPUT_STICK_KEYS) /* it may be the start of a password, so it is not quoted */
        return REFUSE("there is no such setting; use invite, seed, found, name, advertise, "
                      "admin-key, recovery-key, keyboard, wifi, wifi-password, address, gateway, "
                      "dns, erase or erase-for-vms");
    const char *name = keys[found].name;
    if (value.size == 0)
        return PPN_OK;
    if (input_utf8_size(value) < value.size)
        return REFUSE("%s: %s", name, not_utf8);
    if (!is_printable(value) || !input_copy(text, sizeof(text), value))
        return REFUSE(
            "%s: it is too long, or contains a tab or an invisible character; type it again", name);
    if (check_value(stick, found, text, &cause) != PPN_OK)
        return REFUSE("%s: %s", name, cause.text);
    if (stick->values[found][0] != '\0' && strcmp(stick->values[found], text) != 0)
        return REFUSE("%s is given twice; remove one", name);
    memcpy(stick->values[found], text, strlen(text) + 1);
    stick->lines[found] = stick->line;
    return PPN_OK;
}

/* ---- what is well formed, but cannot work ---- */

/* An IPv4 address takes the first four bytes. */
static struct in6_addr address_bytes(const char *value)
{
    char text[INET6_ADDRSTRLEN];
    struct in6_addr bytes = {0};
    if (input_copy(text, sizeof(text), without_prefix(value)))
        (void)inet_pton(strchr(text, ':') != NULL ? AF_INET6 : AF_INET, text, &bytes);
    return bytes;
}

static bool is_in_network(const char *ip, const char *network)
{
    struct in6_addr one = address_bytes(ip), other = address_bytes(network);
    uint16_t length = 0;
    bool inside = address_bits(without_prefix(ip)) == address_bits(without_prefix(network)) &&
                  input_port(network + without_prefix(network).size + 1, &length);
    for (unsigned bit = 0; bit < length && inside; bit++)
        inside = ((one.s6_addr[bit / 8] ^ other.s6_addr[bit / 8]) & 0x80 >> bit % 8) == 0;
    return inside;
}

/* `host_bits` is the number of bits after the prefix of `network`. Netmasks fall in 224.0.0.0/3. */
static bool is_host(const char *ip, const char *network, unsigned host_bits)
{
    static const char *const reserved[] = {"0.0.0.0/8", "127.0.0.0/8", "224.0.0.0/3", "::/127",
                                           "ff00::/8"};
    for (size_t i = 0; i < sizeof(reserved) / sizeof(reserved[0]); i++) {
        if (is_in_network(ip, reserved[i]))
            return false;
    }
    if (strchr(ip, ':') != NULL || host_bits < 2 || !is_in_network(ip, network))
        return true;
    uint32_t broadcast = (UINT32_C(1) << host_bits) - 1;
    uint32_t host = ntohl(address_bytes(ip).s6_addr32[0]) & broadcast;
    return host != 0 && host != broadcast;
}

static enum ppn_error review_network(struct input_stick *stick, struct ppn_failure *failure)
{
    const char *address = stick->values[INPUT_STICK_ADDRESS];
    const char *gateway = stick->values[INPUT_STICK_GATEWAY];
    unsigned bits = address_bits(without_prefix(address));
    uint16_t length;
    if (bits == 0 || !input_port(address + without_prefix(address).size + 1, &length))
        return PPN_OK;
    for (enum input_stick_key key = INPUT_STICK_ADDRESS; key <= INPUT_STICK_DNS; key++) {
        stick->line = stick->lines[key];
        if (!is_host(stick->values[key], address, bits - length))
            return REFUSE("%s: no machine can have %s, which is a netmask, a network address or "
                          "reserved; give the address of one machine",
                          keys[key].name, stick->values[key]);
    }
    stick->line = stick->lines[INPUT_STICK_GATEWAY];
    if (gateway[0] == '\0' || length == bits || is_in_network(gateway, address) ||
        is_in_network(gateway, "fe80::/10") || is_in_network(gateway, "169.254.0.0/16"))
        return PPN_OK;
    return REFUSE("gateway: it is outside the network of %s; correct one of the two, or the number "
                  "after the /. If a provider gave you both, write /%u",
                  address, bits);
}

static enum ppn_error review_keyboard(struct input_stick *stick, struct ppn_failure *failure)
{
    /* This list must match `keymaps` in PPN OS's settings.sh. */
    static const char layouts[] = "be br ch cz de dk es fi fr gb hu it nl no pl pt se tr uk us";
    stick->line = stick->lines[INPUT_STICK_KEYBOARD];
    return strstr(layouts, stick->values[INPUT_STICK_KEYBOARD]) != NULL
               ? PPN_OK
               : REFUSE("keyboard: PPN OS has no such layout; choose one of: %s", layouts);
}

enum ppn_error input_stick_review(struct input_stick *stick, struct ppn_failure *failure)
{
    static const struct {
        enum input_stick_key key, other;
        bool needs; /* if false, the first key excludes the second */
    } rules[] = {{INPUT_STICK_INVITE, INPUT_STICK_FOUND, false},
                 {INPUT_STICK_SEED, INPUT_STICK_FOUND, false},
                 {INPUT_STICK_ADMIN_KEY, INPUT_STICK_FOUND, true},
                 {INPUT_STICK_RECOVERY_KEY, INPUT_STICK_FOUND, true},
                 {INPUT_STICK_WIFI_PASSWORD, INPUT_STICK_WIFI, true},
                 {INPUT_STICK_GATEWAY, INPUT_STICK_ADDRESS, true},
                 {INPUT_STICK_DNS, INPUT_STICK_ADDRESS, true},
                 {INPUT_STICK_ERASE_FOR_VMS, INPUT_STICK_ERASE, true}};
    for (size_t i = 0; i < sizeof(rules) / sizeof(rules[0]); i++) {
        const char *key = keys[rules[i].key].name, *other = keys[rules[i].other].name;
        bool has_other = stick->values[rules[i].other][0] != '\0';
        if (stick->values[rules[i].key][0] == '\0' || has_other == rules[i].needs)
            continue;
        stick->line = stick->lines[rules[i].key];
        return has_other ? REFUSE("%s joins a pool, and found creates one; remove one of them", key)
                         : REFUSE("%s works only with %s; add that, or remove %s", key, other, key);
    }
    const char *for_vms = stick->values[INPUT_STICK_ERASE_FOR_VMS];
    stick->line = stick->lines[INPUT_STICK_ERASE_FOR_VMS];
    if (for_vms[0] != '\0' && strcmp(for_vms, stick->values[INPUT_STICK_ERASE]) == 0)
        return REFUSE("erase-for-vms: name a second disk; with one disk, remove this line");
    struct ppn_slice address = without_prefix(stick->values[INPUT_STICK_ADDRESS]);
    struct ppn_slice gateway = input_string(stick->values[INPUT_STICK_GATEWAY]);
    stick->line = stick->lines[INPUT_STICK_GATEWAY];
    if (gateway.size > 0 &&
        (address_bits(gateway) != address_bits(address) || ppn_slice_equal(gateway, address)))
        return REFUSE("gateway: give the router's own address, in the same form as the address");
    if (!stick->in_use &&
        (review_network(stick, failure) != PPN_OK || review_keyboard(stick, failure) != PPN_OK))
        return PPN_ERROR_INVALID;
    stick->line = 0;
    return PPN_OK;
}

/* ---- lines ---- */

static bool is_comment(struct ppn_slice text)
{
    text = input_trim(text);
    return text.size == 0 || text.data[0] == '#' || text.data[0] == ';';
}

/* `text` begins with the invite. *rest becomes what follows the last line of it. */
static enum ppn_error read_invite(struct input_stick *stick, struct ppn_slice text,
                                  struct ppn_slice *rest, struct ppn_failure *failure)
{
    char invite[INPUT_INVITE_MAX + 1];
    uint32_t first;
    enum ppn_error error = input_invite(text, stick->check, invite, &first, NULL);
    if (error != PPN_OK || first != 1)
        return refuse_invite(error, failure);
    error = input_stick_set(stick, input_string("invite"), input_string(invite), failure);
    if (error != PPN_OK)
        return error;
    size_t left = strlen(invite);
    struct ppn_slice line = input_trim(input_line(&text));
    for (; left > line.size && text.size > 0; stick->line++) {
        left -= line.size;
        line = input_trim(input_line(&text));
    }
    *rest = text;
    line = input_after(line, left < line.size ? left : line.size);
    line = input_after(line, input_begins(line, "\"") || input_begins(line, "'") ? 1 : 0);
    return is_comment(line) ? PPN_OK
                            : REFUSE("there is more text after the invite; move it to a new line");
}

/* In many languages, editors replace straight quotes with these characters. */
static bool begins_with_quote(struct ppn_slice text)
{
    static const char *const quotes[] = {"”", "‟", "‘", "’", "‚", "‛",  "«",  "»", "‹",
                                         "›", "″", "´", "`", "'", "「", "『", "＂"};
    for (size_t i = 0; i < sizeof(quotes) / sizeof(quotes[0]); i++) {
        if (input_begins(text, quotes[i]))
            return true;
    }
    return false;
}

static enum ppn_error read_setting(struct input_stick *stick, const struct input_setting *setting,
                                   struct ppn_failure *failure)
{
    struct ppn_slice written = input_trim(setting->written);
    enum input_stick_key key = find_key(setting->key);
    if (input_begins(written, "\"") && input_unquote(written).size < written.size)
        return input_stick_set(stick, setting->key, input_unquote(written), failure);
    /* These values may contain any character, so a wrong guess would appear later as a missing
     * network or disk. */
    bool unquoted = setting->value.data == written.data;
    bool curly = input_begins(written, "\xe2\x80\x9c") || input_begins(written, "\xe2\x80\x9e");
    bool quote =
        curly || input_begins(written, "\"") || (!stick->in_use && begins_with_quote(written));
    bool is_wifi = key == INPUT_STICK_WIFI || key == INPUT_STICK_WIFI_PASSWORD;
    if (unquoted && (is_wifi ? quote || setting->value.size < written.size
                             : quote && key == INPUT_STICK_ERASE && !stick->in_use))
        return REFUSE("%s: it is unclear whether a #, ; or quote is part of the value; put all of "
                      "it between two straight quotes (\")",
                      keys[key].name);
    return input_stick_set(stick, setting->key, setting->value, failure);
}

static enum ppn_error read_line(struct input_stick *stick, struct ppn_slice *rest,
                                struct ppn_failure *failure)
{
    struct ppn_slice text = *rest, line = input_line(rest);
    struct input_setting setting;
    if (is_comment(line))
        return PPN_OK;
    if (memchr(line.data, '\0', line.size) != NULL)
        return REFUSE("this is not plain text; save the file as UTF-8");
    if (line.size > LINE_SIZE_MAX)
        return REFUSE("the line is too long; write one setting on each line");
    size_t invite = input_find(line, invite_start);
    /* An email client may have wrapped the line after "invite =". */
    if (input_begins(input_trim(line), invite_start) || input_begins(input_trim(line), "\"ppn1-"))
        return read_invite(stick, input_after(text, invite), rest, failure);
    bool has_invite = invite < line.size;

    /* Up to 0.6.0 such a line meant Windows-1252, and a machine keeps the settings that it uses. */
    uint8_t decoded[3 * LINE_SIZE_MAX];
    struct ppn_writer out = ppn_writer(decoded, sizeof(decoded));
    if (stick->in_use && input_utf8_size(line) < line.size &&
        input_decode("CP1252", line, &out, failure) == PPN_OK)
        line = ppn_written(&out);

    enum ppn_error error = input_setting(line, &setting, failure);
    if (error != PPN_OK)
        return error == PPN_ERROR_NOT_FOUND ? PPN_OK : error;
    if (find_key(setting.key) == INPUT_STICK_INVITE && has_invite)
        return read_invite(stick, input_after(text, invite), rest, failure);
    return read_setting(stick, &setting, failure);
}

enum ppn_error input_stick_read(struct input_stick *stick, struct ppn_slice text,
                                struct ppn_failure *failure)
{
    static const char *const foreign[] = {"#cloud-", "#!", "#include", "Content-Type:", "\x1f\x8b"};
    stick->line = 1;
    for (size_t i = 0; i < sizeof(foreign) / sizeof(foreign[0]); i++) {
        if (input_begins(input_trim(text), foreign[i]))
            return REFUSE("this is a script or a cloud-config, and PPN OS runs neither; give only "
                          "the lines of ppn.txt, such as \"invite = %s...\"",
                          invite_start);
    }
    if (input_begins(text, "{\\rtf") || input_begins(text, "PK\x03"))
        return REFUSE("this is a word processor's document; save it as plain text");
    for (; text.size > 0; stick->line++) {
        enum ppn_error error = read_line(stick, &text, failure);
        if (error != PPN_OK)
            return error;
    }
    return input_stick_review(stick, failure);
}

void input_stick_write(const struct input_stick *stick, struct ppn_writer *out)
{
    ppn_write(out, input_string("# Settings for PPN OS.\r\n"));
    for (enum input_stick_key key = INPUT_STICK_INVITE; key < INPUT_STICK_KEYS; key++) {
        const char *const parts[] = {keys[key].name, " = \"", stick->values[key], "\"\r\n"};
        for (size_t i = 0; i < 4 && stick->values[key][0] != '\0'; i++)
            ppn_write(out, input_string(parts[i]));
    }
}
