// SPDX-License-Identifier: ISC
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/model/endpoint.h"
#include "lib/os/os_address.h"
#include "lib/os/os_child.h"
#include "wg/device_internal.h"

enum { IPV4_BITS = 96 }; /* before an IPv4 address in the form ::ffff:a.b.c.d */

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
