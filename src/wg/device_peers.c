// SPDX-License-Identifier: ISC
#include "wg/device_peers.h"

#include <linux/genetlink.h>
#include <linux/wireguard.h>
#include <sodium.h>
#include <stdckdint.h>
#include <stdlib.h>
#include <string.h>

#include "lib/model/endpoint.h"
#include "lib/os/os_address.h"

enum {
    IPV4_BITS = 96, /* before an IPv4 address in the form ::ffff:a.b.c.d */
    CLOCK_STEP_MS = 60000,
    UNKNOWN_AGE_MS = 3600000,
    LINE_BYTES_MAX = 256
};

static void fail(struct wg_peer_list *list, enum ppn_error error)
{
    if (list->error == PPN_OK)
        list->error = error;
    list->ended = true;
}

/* The kernel repeats the key of a peer whose AllowedIPs continue in the next message. */
static struct wg_observed *begin_peer(struct wg_peer_list *list, const struct wg_key *key)
{
    if (list->count > 0 && memcmp(&list->peers[list->count - 1].key, key, sizeof(*key)) == 0)
        return &list->peers[list->count - 1];
    if (list->count == WG_DEVICE_PEERS_MAX) {
        fail(list, PPN_ERROR_TOO_BIG);
        return NULL;
    }

    if (list->count == list->capacity) {
        size_t capacity = (2 * list->capacity) + 4;
        struct wg_observed *peers = realloc(list->peers, capacity * sizeof(*peers));
        if (peers == NULL) {
            fail(list, PPN_ERROR_NO_MEMORY);
            return NULL;
        }
        list->peers = peers;
        list->capacity = capacity;
    }

    list->peers[list->count] = (struct wg_observed){.key = *key};
    return &list->peers[list->count++];
}

/* `bits` counts from the start of the address in its own family. */
static bool allow(struct wg_allowed *allowed, const uint8_t address[static 16], uint64_t bits)
{
    uint64_t offset = ppn_address_is_ipv4(address) ? IPV4_BITS : 0;
    if (bits > 128 - offset)
        return false;

    struct wg_prefix prefix = {.bits = (uint8_t)(offset + bits)};
    memcpy(prefix.address, address, sizeof(prefix.address));
    if (prefix.bits == 128)
        wg_allow_single(allowed, address);
    else if (allowed->count < WG_ALLOWED_MAX)
        allowed->list[allowed->count++] = prefix;
    else
        allowed->count = WG_ALLOWED_MAX + 1;
    return true;
}

static bool set_handshake(struct wg_observed *peer, uint64_t unix_s, struct ppn_wall now)
{
    if (unix_s > INT64_MAX / 2000)
        return false;

    int64_t age_ms = now.unix_ms - ((int64_t)unix_s * 1000);
    /* After the clock was put back, the age is unknown. The session must not seem new for hours. */
    if (age_ms < -CLOCK_STEP_MS)
        age_ms = UNKNOWN_AGE_MS;
    peer->has_handshake = unix_s > 0;
    peer->handshake_age = ppn_ms(peer->has_handshake && age_ms > 0 ? age_ms : 0);
    return true;
}

/* ---- wireguard-go ---- */

static bool parse_number(const char *text, uint64_t *value)
{
    *value = 0;
    for (const char *digit = text; *digit != '\0'; digit++) {
        if (*digit < '0' || *digit > '9' || ckd_mul(value, *value, 10U) ||
            ckd_add(value, *value, (uint64_t)(*digit - '0')))
            return false;
    }
    return text[0] != '\0';
}

static bool parse_prefix(char *text, struct wg_allowed *allowed)
{
    struct ppn_endpoint endpoint;
    uint64_t bits;
    char *slash = strchr(text, '/');
    if (slash == NULL)
        return false;

    *slash = '\0';
    return os_endpoint_parse(text, 1, &endpoint) == PPN_OK && parse_number(slash + 1, &bits) &&
           allow(allowed, endpoint.address, bits);
}

/* A link-local address has a zone, as in [fe80::1%eth0]:51820. It is dropped, like the kernel's. */
static bool parse_endpoint(char *text, struct ppn_endpoint *endpoint)
{
    char *zone = strchr(text, '%'), *end = strrchr(text, ']');
    if (zone != NULL && end != NULL && zone < end)
        memmove(zone, end, strlen(end) + 1);

    return os_endpoint_parse(text, 0, endpoint) == PPN_OK;
}

static bool parse_field(struct wg_observed *peer, const char *name, char *value,
                        struct ppn_wall now)
{
    uint64_t number;
    if (strcmp(name, "allowed_ip") == 0)
        return parse_prefix(value, &peer->allowed);
    if (strcmp(name, "rx_bytes") == 0)
        return parse_number(value, &peer->rx_bytes);
    if (strcmp(name, "tx_bytes") == 0)
        return parse_number(value, &peer->tx_bytes);
    if (strcmp(name, "last_handshake_time_sec") == 0)
        return parse_number(value, &number) && set_handshake(peer, number, now);

    if (strcmp(name, "endpoint") == 0) {
        if (!parse_endpoint(value, &peer->endpoint))
            return false;
        peer->has_endpoint = peer->endpoint.port != 0;
    } else if (strcmp(name, "persistent_keepalive_interval") == 0) {
        if (!parse_number(value, &number) || number > UINT16_MAX)
            return false;
        peer->keepalive_s = (uint16_t)number;
    }
    return true;
}

static bool parse_line(struct wg_peer_list *list, char *line)
{
    char *value = strchr(line, '=');
    if (value == NULL)
        return false;
    *value++ = '\0';

    if (strcmp(line, "errno") == 0) {
        list->ended = true;
        if (strcmp(value, "0") != 0)
            fail(list, PPN_ERROR_IO);
        return true;
    }
    if (strcmp(line, "public_key") == 0) {
        struct wg_key key;
        size_t size = 0;
        return sodium_hex2bin(key.bytes, WG_KEY_SIZE, value, strlen(value), NULL, &size, NULL) ==
                   0 &&
               size == WG_KEY_SIZE && begin_peer(list, &key) != NULL;
    }

    /* The fields of the device itself come first. */
    return list->count == 0 || parse_field(&list->peers[list->count - 1], line, value, list->now);
}

/* An empty line follows "errno", and may arrive separately, so empty lines are skipped. */
size_t wg_peer_list_add_text(struct wg_peer_list *list, struct ppn_slice text)
{
    char line[LINE_BYTES_MAX];
    size_t used = 0;
    while (!list->ended && used < text.size) {
        const uint8_t *start = text.data + used, *end = memchr(start, '\n', text.size - used);
        size_t size = end != NULL ? (size_t)(end - start) : text.size - used;
        if (size >= sizeof(line) || memchr(start, '\0', size) != NULL)
            fail(list, PPN_ERROR_CORRUPT);
        if (end == NULL || list->ended)
            break;

        memcpy(line, start, size);
        line[size] = '\0';
        used += size + 1;
        if (size > 0 && !parse_line(list, line))
            fail(list, PPN_ERROR_CORRUPT);
    }

    sodium_memzero(line, sizeof(line)); /* one line has the private key */
    return used;
}

/* ---- the kernel ---- */

static struct ppn_slice skip(struct ppn_slice bytes, size_t size)
{
    size_t aligned = (size + 3) / 4 * 4;
    return aligned < bytes.size ? ppn_slice(bytes.data + aligned, bytes.size - aligned)
                                : ppn_slice(NULL, 0);
}

/* Takes the first attribute off `rest`. Returns false if no complete one is left. */
static bool next_attribute(struct ppn_slice *rest, uint16_t *type, struct ppn_slice *value)
{
    struct nlattr header;
    if (rest->size < sizeof(header))
        return false;
    memcpy(&header, rest->data, sizeof(header));
    if (header.nla_len < sizeof(header) || header.nla_len > rest->size)
        return false;

    *type = header.nla_type & (uint16_t)NLA_TYPE_MASK;
    *value = ppn_slice(rest->data + sizeof(header), header.nla_len - sizeof(header));
    *rest = skip(*rest, header.nla_len);
    return true;
}

/* Returns an empty slice if there is no such attribute. */
static struct ppn_slice find_attribute(struct ppn_slice attributes, uint16_t wanted)
{
    struct ppn_slice value;
    for (uint16_t type; next_attribute(&attributes, &type, &value);)
        if (type == wanted)
            return value;
    return ppn_slice(NULL, 0);
}

static bool copy_value(void *to, size_t size, struct ppn_slice value)
{
    if (value.size != size)
        return false;
    memcpy(to, value.data, size);
    return true;
}

static bool read_prefixes(struct wg_allowed *allowed, struct ppn_slice prefixes)
{
    struct ppn_slice prefix;
    for (uint16_t type; next_attribute(&prefixes, &type, &prefix);) {
        uint8_t address[16] = {[10] = 0xff, 0xff}, bits;
        struct ppn_slice value = find_attribute(prefix, WGALLOWEDIP_A_IPADDR);
        if (!(copy_value(address, 16, value) || copy_value(address + 12, 4, value)) ||
            !copy_value(&bits, 1, find_attribute(prefix, WGALLOWEDIP_A_CIDR_MASK)) ||
            !allow(allowed, address, bits))
            return false;
    }
    return prefixes.size == 0;
}

static bool read_field(struct wg_observed *peer, uint16_t type, struct ppn_slice value,
                       struct ppn_wall now)
{
    struct sockaddr_storage address = {0};
    uint64_t time[2]; /* seconds and nanoseconds */
    switch (type) {
    case WGPEER_A_ALLOWEDIPS:
        return read_prefixes(&peer->allowed, value);
    case WGPEER_A_RX_BYTES:
        return copy_value(&peer->rx_bytes, sizeof(peer->rx_bytes), value);
    case WGPEER_A_TX_BYTES:
        return copy_value(&peer->tx_bytes, sizeof(peer->tx_bytes), value);
    case WGPEER_A_PERSISTENT_KEEPALIVE_INTERVAL:
        return copy_value(&peer->keepalive_s, sizeof(peer->keepalive_s), value);
    case WGPEER_A_LAST_HANDSHAKE_TIME:
        return copy_value(time, sizeof(time), value) && set_handshake(peer, time[0], now);
    case WGPEER_A_ENDPOINT:
        if (value.size > sizeof(address) || !copy_value(&address, value.size, value) ||
            !os_endpoint_from_sockaddr(&address, &peer->endpoint))
            return false;
        peer->has_endpoint = peer->endpoint.port != 0;
        return true;
    default:
        return true;
    }
}

static bool read_peers(struct wg_peer_list *list, struct ppn_slice peers)
{
    struct ppn_slice fields, value;
    for (uint16_t type; next_attribute(&peers, &type, &fields);) {
        struct wg_key key;
        if (!copy_value(key.bytes, WG_KEY_SIZE, find_attribute(fields, WGPEER_A_PUBLIC_KEY)))
            return false;

        struct wg_observed *peer = begin_peer(list, &key);
        while (peer != NULL && next_attribute(&fields, &type, &value))
            if (!read_field(peer, type, value, list->now))
                return false;
        if (peer == NULL || fields.size > 0)
            return false;
    }
    return peers.size == 0;
}

/* Takes the first message off `rest`. Returns false if no complete one is left. */
static bool next_message(struct ppn_slice *rest, struct nlmsghdr *header, struct ppn_slice *body)
{
    if (rest->size < sizeof(*header))
        return false;
    memcpy(header, rest->data, sizeof(*header));
    if (header->nlmsg_len < sizeof(*header) || header->nlmsg_len > rest->size)
        return false;

    *body = ppn_slice(rest->data + sizeof(*header), header->nlmsg_len - sizeof(*header));
    *rest = skip(*rest, header->nlmsg_len);
    return true;
}

void wg_peer_list_add_netlink(struct wg_peer_list *list, struct ppn_slice datagram)
{
    struct nlmsghdr header;
    struct ppn_slice body;
    while (!list->ended && next_message(&datagram, &header, &body)) {
        int32_t status = 0;
        if (header.nlmsg_type == NLMSG_DONE && body.size >= sizeof(status))
            memcpy(&status, body.data, sizeof(status));

        /* An interrupted list may lack peers, because they were changed while it was read. */
        if (header.nlmsg_type == NLMSG_ERROR || status != 0 ||
            (header.nlmsg_flags & NLM_F_DUMP_INTR) != 0)
            fail(list, PPN_ERROR_IO);
        else if (header.nlmsg_type == NLMSG_DONE)
            list->ended = true;
        else if (!read_peers(
                     list, find_attribute(skip(body, sizeof(struct genlmsghdr)), WGDEVICE_A_PEERS)))
            fail(list, PPN_ERROR_CORRUPT);
    }

    if (!list->ended && datagram.size > 0)
        fail(list, PPN_ERROR_CORRUPT);
}

uint16_t wg_netlink_family(struct ppn_slice datagram)
{
    struct nlmsghdr header;
    struct ppn_slice body;
    uint16_t family = 0;
    if (next_message(&datagram, &header, &body) && header.nlmsg_type == GENL_ID_CTRL)
        (void)copy_value(
            &family, sizeof(family),
            find_attribute(skip(body, sizeof(struct genlmsghdr)), CTRL_ATTR_FAMILY_ID));
    return family;
}
