// SPDX-License-Identifier: ISC
#include "host/advice.h"

#include <stdio.h>
#include <string.h>

#include "input/text.h"

#define LOGS    "the logs (key l on its screen)"
#define RESTART "a restart (key o on its screen)"
#define ON_OS   "; on PPN OS: "
#define CLOCK   "let it reach the internet, or set the clock in its firmware"

struct rule {
    const char *command, *words;
};

/* The first that fits is used. A "sudo " before it goes too. What cannot happen on PPN OS, such as
 * a missing package, is about a Debian machine and stays. web/test/advice.test.ts reads this table,
 * and finds the messages that it lacks. */
static const struct rule for_all[] = {
    {"ppn device unlock", "the keys p, d on its screen, for"},
    {"run \"sudo ppn setup\" again", "use " RESTART},
    {"check that \"sudo nft list ruleset\" works here (package nftables), then",
     "see " LOGS ", then try"},
    {"see \"systemctl status systemd-logind\", or forbid sleep: sudo systemctl mask sleep.target",
     "see " LOGS},
    {"on a new machine run \"sudo ppn setup\"; else start it with \"sudo systemctl start "
     "ppn-node\"",
     "found or join a pool on its screen, or else try " RESTART},
    {"modprobe kvm_intel. If that fails, \"sudo dmesg | grep -i kvm\" says why",
     "switch VT-x on in the firmware's settings. If it is on, see " LOGS},
    {"modprobe kvm_amd. If that fails, \"sudo dmesg | grep -i kvm\" says why",
     "switch SVM on in the firmware's settings. If it is on, see " LOGS},
    {"dmesg shows", LOGS " show"},
    {"(date shows it; sudo apt install systemd-timesyncd keeps it right)", "(" CLOCK ")"},
    {"apt install systemd-timesyncd, or set the clock with date -s", CLOCK},
    {"run: sudo timedatectl set-ntp true", CLOCK},
    {NULL, NULL}};

/* These are tried next. Their words can stand alone, so they also serve a mixed pool. */
static const struct rule steps[] = {
    {"ppn unlock --paper", "keys p, u on its screen"},
    {"ppn encryption on", "press p, then e, on a machine's screen"},
    {"ppn encryption rotate", "press p, then r, on a machine's screen"},
    {"ppn sealing on", "press p, then s, on its screen"},
    {"ppn recover --here", "the keys p, a on its screen"},
    {"ppn-node --rejoin", "the key i on its screen"},
    {"ppn setup advertise=PUBLIC-ADDRESS", "the keys n, p on its screen"},
    {"ppn setup advertise=ADDRESS", "the keys n, p on its screen"},
    {"sudo ppn vms-off", "switch it off (key o on its screen)"},
    {"systemctl restart ppn-node", RESTART},
    {"systemctl start ppn-node", RESTART},
    {"systemctl status ppn-node", LOGS},
    {"systemctl status ppn-usb.socket", LOGS},
    {"journalctl -u ppn-node | grep event=kvm", LOGS},
    {"dmesg | grep -i kvm", LOGS},
    {"sudo dmesg", LOGS},
    {"timedatectl set-ntp true", CLOCK},
    {NULL, NULL}};

static const struct rule for_plain[] = {
    {"\"ppn joins\" on a member", "the page, under Machines,"},
    {"\"ppn joins\"", "Machines on the page"},
    {"\"ppn doctor\"", "the checks (key c)"},
    {"ppn enroll USER@HOST", "\"Add a machine\" on the page"},
    {"ppn alerts --help", "the page, under Settings,"},
    {"ppn device add uses it", "new devices use it"},
    {"ppn vpn on --endpoint HOST", "the keys n, p on the screen"},
    {"ppn encrypt VM --new-key", "\"New key\" on the page, under its Details"},
    {"you say --no-encrypt", "you choose otherwise"},
    {"you say: ppn run --encrypt", "you choose that on the page"},
    {"bring the file there, delete it here, then: wg-quick up ./FILE",
     "import the file into the WireGuard app there, and delete it from the stick"},
    {NULL, NULL}};

/* The page has a button or a screen of nearly the same name for each of these. */
static const char page_verbs[] =
    "admins admit alerts backup backups device devices doctor drain encrypt encryption history "
    "invites joins logs move nodes protect prove ps publish reboot restore revoke rights rm "
    "sealing "
    "show start takeover tasks thaw trash uncordon unlock unpublish upgrade vpn why";

static bool pool_is_mixed;

void host_advice_set_mixed(bool mixed)
{
    pool_is_mixed = mixed;
}

enum host_advice_reader host_advice_about_pool(void)
{
    return pool_is_mixed    ? HOST_ADVICE_BOTH
           : host_runs_os() ? HOST_ADVICE_PAGE
                            : HOST_ADVICE_DEBIAN;
}

static bool begins(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0;
}

/* With a further option a command does something else. Returns how much of the text fits. */
static size_t find_rule(const struct rule *rule, const char *text, const char **words)
{
    for (; rule->command != NULL; rule++) {
        size_t sudo =
            begins(text, "sudo ") && !begins(rule->command, "sudo ") ? strlen("sudo ") : 0;
        size_t size = sudo + strlen(rule->command);
        if (begins(text + sudo, rule->command) && !begins(text + size, " --")) {
            *words = rule->words;
            return size;
        }
    }
    return 0;
}

static size_t find_verb(const char *text, const char **words)
{
    size_t size = begins(text, "sudo ") ? strlen("sudo ppn ") : strlen("ppn ");
    if (!begins(text, "ppn ") && !begins(text, "sudo ppn "))
        return 0;
    struct ppn_slice verb = ppn_slice(text + size, strspn(text + size, INPUT_LETTERS "-"));
    for (struct ppn_slice verbs = input_string(page_verbs); verbs.size > 0;) {
        if (ppn_slice_equal(input_word(&verbs), verb) && text[size + verb.size] != ':') {
            *words = "on the page, ";
            return size;
        }
    }
    return 0;
}

/* Nobody runs a key: "run there: " before the new words becomes "use there: ". */
static void reword_run(struct ppn_writer *out)
{
    static const char *const leads[] = {
        "run: ", "run there: ", "run on it: ", "run on its machine: "};
    for (size_t i = 0; i < sizeof(leads) / sizeof(leads[0]); i++) {
        size_t size = strlen(leads[i]);
        if (out->size >= size && memcmp(out->data + out->size - size, leads[i], size) == 0)
            memcpy(out->data + out->size - size, (const uint8_t[]){'u', 's', 'e'}, 3);
    }
}

/* A command may have arguments or quotes, so the step for PPN OS follows the whole text. */
static const char *for_both(const char *text, char *out, size_t capacity)
{
    const char *words = NULL;
    size_t size = strlen(text);
    for (size_t at = 0; at < size && words == NULL; at++)
        (void)find_rule(steps, text + at, &words);
    if (words == NULL)
        return text;
    int stop = text[size - 1] == '.';
    int length =
        snprintf(out, capacity, "%.*s" ON_OS "%s%.*s", (int)size - stop, text, words, stop, ".");
    return (size_t)length < capacity ? out : text;
}

const char *host_advice_for(enum host_advice_reader reader, const char *text, char *out,
                            size_t capacity)
{
    struct ppn_writer writer = ppn_writer(out, capacity - 1);
    /* A message passes here again on each machine that forwards it. */
    if (reader == HOST_ADVICE_DEBIAN || text == NULL || strstr(text, ON_OS) != NULL)
        return text;
    if (reader == HOST_ADVICE_BOTH)
        return for_both(text, out, capacity);
    for (const char *at = text; *at != '\0' && !writer.overflow;) {
        const char *words = NULL;
        bool starts = at == text || strchr(" \n\"(`", at[-1]) != NULL;
        size_t size = starts ? find_rule(for_all, at, &words) : 0;
        if (starts && size == 0)
            size = find_rule(steps, at, &words);
        if (starts && size == 0 && reader == HOST_ADVICE_PLAIN)
            size = find_rule(for_plain, at, &words);
        if (starts && size == 0 && reader == HOST_ADVICE_PLAIN)
            size = find_verb(at, &words);
        if (size > 0)
            reword_run(&writer);
        else
            for (size = 1; ((uint8_t)at[size] & 0xc0) == 0x80;)
                size++;
        ppn_write(&writer, words != NULL ? input_string(words) : ppn_slice(at, size));
        at += size;
    }
    out[writer.size] = '\0';
    return out;
}
