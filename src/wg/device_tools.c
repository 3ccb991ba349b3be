// SPDX-License-Identifier: ISC
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/endpoint.h"
#include "os/os_address.h"
#include "os/os_child.h"
#include "wg/device_internal.h"

enum {
    DUMP_DEVICE_FIELDS = 4,
    DUMP_PEER_FIELDS = 8,
    IPV4_BITS = 96 /* before an IPv4 address in the form ::ffff:a.b.c.d */
};

static const char *const backend_names[] = {"none", "kernel", "userspace", "plain"};

const char *wg_backend_name(enum wg_backend backend)
{
    PPN_ASSERT((size_t)backend < sizeof(backend_names) / sizeof(backend_names[0]));
    return backend_names[backend];
}

bool wg_tool_mentions(const struct os_child_result *result, const char *words)
{
    return (result->err.data != NULL && strstr((const char *)result->err.data, words) != NULL) ||
           (result->out.data != NULL && strstr((const char *)result->out.data, words) != NULL);
}

const char *wg_tool_cause(const struct os_child_result *result)
{
    static char text[160];
    if (result->err.size == 0)
        return result->text;
    size_t size = strcspn((const char *)result->err.data, "\n");
    if (size >= sizeof(text))
        size = sizeof(text) - 1;
    memcpy(text, result->err.data, size);
    text[size] = '\0';
    return text;
}

void wg_cidr_text(const uint8_t address[static 16], uint8_t length, char text[static WG_CIDR_TEXT])
{
    PPN_ASSERT(length <= 128 && length % 8 == 0);
    uint8_t network[16] = {0};
    char plain[OS_ENDPOINT_TEXT];
    memcpy(network, address, length / 8);
    os_address_text(network, plain);
    if (ppn_address_is_ipv4(address))
        length = (uint8_t)(length - IPV4_BITS);
    snprintf(text, WG_CIDR_TEXT, "%s/%u", plain, (unsigned)length);
}

enum wg_link wg_link_of(const struct os_child_result *result)
{
    static const char *const unsupported[] = {"not supported", "Unknown device type"};
    if (os_child_ok(result))
        return WG_LINK_MADE;
    if (result->error == PPN_ERROR_NOT_FOUND)
        return WG_LINK_NO_TOOL;
    if (result->error != PPN_OK)
        return WG_LINK_UNCLEAR;
    if (wg_tool_mentions(result, "File exists"))
        return WG_LINK_EXISTS;
    if (wg_tool_mentions(result, "not permitted"))
        return WG_LINK_NOT_PERMITTED;
    for (size_t i = 0; i < sizeof(unsupported) / sizeof(unsupported[0]); i++) {
        if (wg_tool_mentions(result, unsupported[i]))
            return WG_LINK_UNSUPPORTED;
    }
    return WG_LINK_UNCLEAR;
}

/* The routes to the guests of all members, and the address from which this machine itself sends to
 * them. An earlier address is taken away. */
static size_t guests_script(char *text, size_t capacity, const struct wg_device_config *device)
{
    const struct wg_guests *guests = &device->guests;
    char own[WG_CIDR_TEXT], to[WG_CIDR_TEXT];
    const char *name = device->interface;
    size_t size = (size_t)snprintf(text, capacity, "addr flush dev %s to 0.0.0.0/0\n", name);
    os_address_text(device->address, own);
    if (!ppn_address_is_zero(guests->network6)) {
        wg_cidr_text(guests->network6, WG_NETWORK_BITS, to);
        size += (size_t)snprintf(text + size, capacity - size, "route replace %s dev %s src %s\n",
                                 to, name, own);
    }
    if (!ppn_address_is_zero(guests->own4)) {
        os_address_text(guests->own4, own);
        os_address_text(guests->range4, to);
        size += (size_t)snprintf(text + size, capacity - size,
                                 "addr replace %s/32 dev %s\nroute replace %s/%u dev %s src %s\n",
                                 own, name, to, (unsigned)guests->range4_bits, name, own);
    }
    PPN_ASSERT(size < capacity);
    return size;
}

/* No duplicate address detection: the address is derived from a key, and WireGuard carries no
 * multicast that could find another holder. */
size_t wg_address_script(char text[static WG_ADDRESS_TEXT_MAX],
                         const struct wg_device_config *device, enum wg_backend backend)
{
    char own[WG_CIDR_TEXT], network[WG_CIDR_TEXT];
    const char *name = device->interface;
    int size;
    wg_cidr_text(device->address, 128, own);
    if (ppn_address_is_zero(device->address)) {
        size = snprintf(text, WG_ADDRESS_TEXT_MAX, "link set dev %s mtu %d up\n", name, WG_MTU);
    } else if (backend == WG_BACKEND_PLAIN) {
        *strchr(own, '/') = '\0';
        size = snprintf(text, WG_ADDRESS_TEXT_MAX, "addr replace %s/%d dev %s nodad\n", own,
                        WG_NETWORK_BITS, name);
    } else {
        wg_cidr_text(device->address, WG_NETWORK_BITS, network);
        size = snprintf(text, WG_ADDRESS_TEXT_MAX,
                        "addr replace %s dev %s nodad\nlink set dev %s mtu %d up\n"
                        "route replace %s dev %s\nroute flush table all dev %s proto %d\n",
                        own, name, name, WG_MTU, network, name, name, WG_ROUTE_PROTOCOL);
        PPN_ASSERT(size > 0 && size < WG_ADDRESS_TEXT_MAX);
        return (size_t)size +
               guests_script(text + size, WG_ADDRESS_TEXT_MAX - (size_t)size, device);
    }
    PPN_ASSERT(size > 0 && size < WG_ADDRESS_TEXT_MAX);
    return (size_t)size;
}

/* At most IFNAMSIZ - 1 characters, and none with a special meaning for a tool. */
bool wg_interface_name_valid(const char *name)
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.";
    size_t length = strlen(name);
    return length > 0 && length <= WG_INTERFACE_MAX && strspn(name, allowed) == length &&
           name[0] != '-' && name[0] != '.';
}

static void argument(struct wg_set_command *command, const char *text)
{
    PPN_ASSERT(command->count + 1 < WG_SET_ARGUMENTS_MAX);
    command->argv[command->count++] = text;
    command->argv[command->count] = NULL;
}

/* Room in the command's own text for one more word of at most `size` bytes. */
static char *word(struct wg_set_command *command, size_t size)
{
    PPN_ASSERT(command->used + size <= sizeof(command->text));
    char *at = command->text + command->used;
    command->used += size;
    return at;
}

/* How many prefixes the peer has, and the text of each. */
static uint32_t allowed_count(const struct wg_change *change)
{
    PPN_ASSERT(change->allowed.count <= WG_ALLOWED_MAX);
    return change->allowed.count + change->allowed.single_count;
}

static void allowed_one(const struct wg_update *update, const struct wg_change *change,
                        uint32_t index, char text[static WG_CIDR_TEXT])
{
    const struct wg_allowed *allowed = &change->allowed;
    if (index < allowed->count)
        wg_cidr_text(allowed->list[index].address, allowed->list[index].bits, text);
    else
        wg_cidr_text(update->singles[change->single_first + index - allowed->count], 128, text);
}

static void allowed_argument(struct wg_set_command *command, const struct wg_update *update,
                             const struct wg_change *change)
{
    uint32_t count = allowed_count(change);
    size_t used = 0;
    PPN_ASSERT(count > 0);
    char *text = word(command, count * WG_CIDR_TEXT);
    for (uint32_t i = 0; i < count; i++) {
        if (i > 0)
            text[used++] = ',';
        allowed_one(update, change, i, text + used);
        used += strlen(text + used);
    }
    argument(command, "allowed-ips");
    argument(command, text);
}

static void change_arguments(struct wg_set_command *command, const struct wg_update *update,
                             const struct wg_change *change)
{
    char *key = word(command, WG_KEY_TEXT);
    sodium_bin2base64(key, WG_KEY_TEXT, change->key.bytes, WG_KEY_SIZE,
                      sodium_base64_VARIANT_ORIGINAL);
    argument(command, "peer");
    argument(command, key);
    if (change->kind == WG_REMOVE) {
        argument(command, "remove");
        return;
    }
    if (change->kind == WG_ADD || change->kind == WG_ALLOWED)
        allowed_argument(command, update, change);
    if (change->kind == WG_ALLOWED)
        return;
    if (change->has_endpoint) {
        char *endpoint = word(command, OS_ENDPOINT_TEXT);
        os_endpoint_text(&change->endpoint, endpoint);
        argument(command, "endpoint");
        argument(command, endpoint);
    }
    char *seconds = word(command, 8);
    snprintf(seconds, 8, "%u", (unsigned)change->keepalive_s);
    argument(command, "persistent-keepalive");
    argument(command, seconds);
}

void wg_set_command(struct wg_set_command *command, const char *interface,
                    const struct wg_update *update)
{
    PPN_ASSERT(update->kind == WG_UPDATE_APPLY && update->count <= WG_BATCH_MAX);
    command->count = 0;
    command->used = 0;
    argument(command, "wg");
    argument(command, "set");
    argument(command, interface);
    for (size_t i = 0; i < update->count; i++)
        change_arguments(command, update, &update->changes[i]);
}

size_t wg_routes_script(char text[static WG_ROUTES_TEXT_MAX], const char *interface,
                        const struct wg_update *update)
{
    size_t used = 0;
    for (size_t i = 0; i < update->count; i++) {
        const struct wg_change *change = &update->changes[i];
        PPN_ASSERT(change->kind == WG_ROUTE);
        for (uint32_t k = 0; k < allowed_count(change); k++) {
            char to[WG_CIDR_TEXT];
            allowed_one(update, change, k, to);
            /* The VM of a single address may have arrived here meanwhile: its route must win. */
            const char *metric = k < change->allowed.count ? "" : " metric 2048";
            int size = snprintf(text + used, WG_ROUTES_TEXT_MAX - used,
                                "route replace %s dev %s proto %d mtu %u%s\n", to, interface,
                                WG_ROUTE_PROTOCOL, (unsigned)change->mtu, metric);
            PPN_ASSERT(size > 0 && (size_t)size < WG_ROUTES_TEXT_MAX - used);
            used += (size_t)size;
        }
    }
    return used;
}

static bool parse_number(const char *text, uint64_t *value)
{
    *value = 0;
    if (text[0] == '\0')
        return false;
    for (; *text != '\0'; text++) {
        if (*text < '0' || *text > '9')
            return false;
        if (__builtin_mul_overflow(*value, 10u, value) ||
            __builtin_add_overflow(*value, (uint64_t)(*text - '0'), value))
            return false;
    }
    return true;
}

static bool parse_key(const char *text, struct wg_key *key)
{
    size_t size = 0;
    return strlen(text) == WG_KEY_TEXT - 1 &&
           sodium_base642bin(key->bytes, WG_KEY_SIZE, text, WG_KEY_TEXT - 1, NULL, &size, NULL,
                             sodium_base64_VARIANT_ORIGINAL) == 0 &&
           size == WG_KEY_SIZE;
}

static bool parse_prefix(char *text, struct wg_prefix *prefix)
{
    struct ppn_endpoint endpoint;
    uint64_t bits;
    char *slash = strchr(text, '/');
    if (slash == NULL)
        return false;
    *slash = '\0';
    if (os_endpoint_parse(text, 1, &endpoint) != PPN_OK || !parse_number(slash + 1, &bits))
        return false;
    bits += ppn_address_is_ipv4(endpoint.address) ? IPV4_BITS : 0;
    memcpy(prefix->address, endpoint.address, sizeof(prefix->address));
    prefix->bits = (uint8_t)bits;
    return bits <= 128;
}

/* Prefixes with commas between them. */
static bool parse_allowed(char *text, struct wg_allowed *allowed)
{
    char *rest = NULL;
    if (strcmp(text, "(none)") == 0)
        return true;
    for (char *one = strtok_r(text, ",", &rest); one != NULL; one = strtok_r(NULL, ",", &rest)) {
        struct wg_prefix prefix;
        if (!parse_prefix(one, &prefix))
            return false;
        if (prefix.bits == 128)
            wg_allow_single(allowed, prefix.address);
        else if (allowed->count < WG_ALLOWED_MAX)
            allowed->list[allowed->count++] = prefix;
        else
            allowed->count = WG_ALLOWED_MAX + 1;
    }
    return allowed->count + allowed->single_count > 0;
}

enum { CLOCK_STEP_MS = 60000, UNKNOWN_AGE_MS = 3600000 };

static bool parse_handshake(const char *text, struct ppn_wall now, struct wg_observed *peer)
{
    uint64_t seconds;
    if (!parse_number(text, &seconds) || seconds > INT64_MAX / 2000)
        return false;
    peer->has_handshake = seconds > 0;
    int64_t age_ms = now.unix_ms - (int64_t)seconds * 1000;
    /* After the clock was put back, the age is unknown. The session must not seem new for hours. */
    if (age_ms < -CLOCK_STEP_MS)
        age_ms = UNKNOWN_AGE_MS;
    peer->handshake_age = ppn_ms(peer->has_handshake && age_ms > 0 ? age_ms : 0);
    return true;
}

static bool parse_peer(char *const fields[static DUMP_PEER_FIELDS], struct ppn_wall now,
                       struct wg_observed *peer)
{
    uint64_t keepalive = 0;
    memset(peer, 0, sizeof(*peer));
    if (!parse_key(fields[0], &peer->key))
        return false;
    if (strcmp(fields[2], "(none)") != 0) {
        if (os_endpoint_parse(fields[2], 0, &peer->endpoint) != PPN_OK)
            return false;
        peer->has_endpoint = peer->endpoint.port != 0;
    }
    if (strcmp(fields[7], "off") != 0 &&
        (!parse_number(fields[7], &keepalive) || keepalive > 65535))
        return false;
    peer->keepalive_s = (uint16_t)keepalive;
    return parse_allowed(fields[3], &peer->allowed) && parse_handshake(fields[4], now, peer) &&
           parse_number(fields[5], &peer->rx_bytes) && parse_number(fields[6], &peer->tx_bytes);
}

/* Splits a line at its tabs and stores at most `max` fields. Returns the number of all fields. */
static size_t split(char *line, char **fields, size_t max)
{
    size_t count = 0;
    for (char *at = line; at != NULL;) {
        char *tab = strchr(at, '\t');
        if (tab != NULL)
            *tab++ = '\0';
        if (count < max)
            fields[count] = at;
        count++;
        at = tab;
    }
    return count;
}

static enum ppn_error parse_lines(char *text, struct ppn_wall now, struct wg_observed *peers,
                                  size_t *count)
{
    char *fields[DUMP_PEER_FIELDS];
    bool first = true;
    for (char *line = text; *line != '\0'; first = false) {
        char *end = strchr(line, '\n');
        if (end == NULL)
            return PPN_ERROR_CORRUPT;
        *end = '\0';
        size_t found = split(line, fields, DUMP_PEER_FIELDS);
        if (found != (first ? DUMP_DEVICE_FIELDS : DUMP_PEER_FIELDS))
            return PPN_ERROR_CORRUPT;
        if (!first && !parse_peer(fields, now, &peers[(*count)++]))
            return PPN_ERROR_CORRUPT;
        line = end + 1;
    }
    return first ? PPN_ERROR_CORRUPT : PPN_OK;
}

enum ppn_error wg_dump_parse(struct ppn_slice text, struct ppn_wall now, struct wg_observed **peers,
                             size_t *count)
{
    size_t lines = 0;
    *peers = NULL;
    *count = 0;
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] == '\0')
            return PPN_ERROR_CORRUPT;
        lines += text.data[i] == '\n' ? 1 : 0;
    }
    if (lines > WG_DEVICE_PEERS_MAX + 1)
        return PPN_ERROR_TOO_BIG;
    char *copy = malloc(text.size + 1);
    struct wg_observed *found = calloc(lines + 1, sizeof(*found));
    enum ppn_error error = PPN_ERROR_NO_MEMORY;
    if (copy != NULL && found != NULL) {
        if (text.size > 0)
            memcpy(copy, text.data, text.size);
        copy[text.size] = '\0';
        error = parse_lines(copy, now, found, count);
        /* The first line holds the private key. */
        sodium_memzero(copy, text.size);
    }
    free(copy);
    if (error != PPN_OK) {
        free(found);
        *count = 0;
        return error;
    }
    *peers = found;
    return PPN_OK;
}

void wg_key_public(const uint8_t private_key[static WG_KEY_SIZE], struct wg_key *public_key)
{
    int failed = crypto_scalarmult_base(public_key->bytes, private_key);
    PPN_ASSERT(failed == 0);
}

void wg_key_pair(uint8_t private_key[static WG_KEY_SIZE], struct wg_key *public_key)
{
    randombytes_buf(private_key, WG_KEY_SIZE);
    private_key[0] &= 248;
    private_key[31] = (uint8_t)((private_key[31] & 127) | 64);
    wg_key_public(private_key, public_key);
}
