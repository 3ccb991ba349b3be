// SPDX-License-Identifier: ISC
#include "services/address/assigned.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "lib/input/address.h"
#include "lib/os/os_address.h"
#include "node/mesh/relay.h"
#include "wg/path.h"

/* The value under this key is the revision (8 bytes), followed by the digest unless the assignment
 * is superseded. */
static const char stored_key[] = "assigned-address";

enum { STORED_SIZE = sizeof(uint64_t) + ADDRESS_DIGEST_SIZE };

void address_setting_name(const struct ppn_node_id *member, char name[static ADDRESS_SETTING_TEXT])
{
    char id[PPN_HEX_MAX];
    ppn_hex(member->bytes, PPN_ID_SIZE, id);
    (void)snprintf(name, ADDRESS_SETTING_TEXT, "address/%s", id);
}

uint64_t address_assigned(const struct node_shared *shared, const struct ppn_node_id *member,
                          struct node_host *host)
{
    char name[ADDRESS_SETTING_TEXT];
    struct node_shared_entry entry;
    uint32_t cursor = 0;
    address_setting_name(member, name);
    if (!node_shared_next(shared, name, &cursor, &entry))
        return 0;

    const char *text = json_string_value(json_object_get(entry.value, "host"));
    json_int_t port = json_integer_value(json_object_get(entry.value, "port"));
    if (text == NULL || port < 1 || port > UINT16_MAX ||
        input_address(text, host->host, &host->port, NULL) != PPN_OK)
        return 0;

    host->port = (uint16_t)port;
    return entry.revision;
}

bool address_literal(const struct node_host *host, struct ppn_endpoint *endpoint)
{
    return os_endpoint_parse(host->host, host->port, endpoint) == PPN_OK;
}

static void save(const struct address_own *own, const struct node_pool *pool)
{
    uint8_t bytes[STORED_SIZE];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    ppn_write_u64(&writer, own->revision);
    if (!own->superseded)
        ppn_write(&writer, ppn_slice(own->digest, sizeof(own->digest)));

    struct store_batch batch;
    store_batch_init(&batch);
    store_batch_put(&batch, STORE_META, ppn_slice(stored_key, strlen(stored_key)),
                    ppn_written(&writer));
    store_commit(pool->store, &batch, NULL, NULL);
}

static void compute_digest(struct address_own *own)
{
    char text[PPN_ENDPOINTS_MAX * (NODE_HOST_MAX + sizeof(" 65535\n"))] = "";
    size_t size = 0;
    for (uint32_t i = 0; i < own->count; i++)
        size += (size_t)snprintf(text + size, sizeof(text) - size, "%s %u\n",
                                 own->configured[i].host, own->configured[i].port);
    (void)crypto_generichash(own->digest, sizeof(own->digest), (const uint8_t *)text, size, NULL,
                             0);
}

void address_own_load(struct address_own *own, const struct node_pool *pool)
{
    *own = (struct address_own){.count = pool->options.advertise_count};
    memcpy(own->configured, pool->options.advertise, sizeof(own->configured));
    compute_digest(own);

    uint8_t bytes[STORED_SIZE] = {0};
    size_t size = 0;
    if (store_get_copy(pool->store, STORE_META, ppn_slice(stored_key, strlen(stored_key)), bytes,
                       sizeof(bytes), &size) != PPN_OK)
        return;

    own->revision = ppn_read_u64(bytes);
    own->superseded = memcmp(bytes + sizeof(uint64_t), own->digest, sizeof(own->digest)) != 0;
    if (own->superseded && size == STORED_SIZE)
        save(own, pool);
}

static bool is_private(const struct node_host *host)
{
    struct ppn_candidate candidate = {.kind = PPN_ENDPOINT_LAN};
    return address_literal(host, &candidate.endpoint) &&
           path_endpoint_of(&candidate, false).class != PATH_PUBLIC;
}

/* An assigned IPv4 address does not replace a configured IPv6 address, nor the reverse. A private
 * address never replaces a public one or a DNS name, because other sites and devices depend on
 * those. */
static bool replaces(const struct node_host *assigned, const struct node_host *configured)
{
    struct ppn_endpoint a, b;
    if (is_private(assigned) && !is_private(configured))
        return false;
    return !address_literal(assigned, &a) || !address_literal(configured, &b) ||
           os_endpoint_is_ipv4(&a) == os_endpoint_is_ipv4(&b);
}

/* An assigned private address helps the other members to find this machine. The machine itself
 * advertises it only if its configuration already advertises a private address. */
static bool is_worth_advertising(const struct address_own *own, const struct node_host *host)
{
    bool worth = !is_private(host);
    for (uint32_t i = 0; i < own->count; i++)
        worth |= is_private(&own->configured[i]);
    return worth;
}

void address_own_follow(struct address_own *own, const struct node_flows *flows)
{
    struct node_options *options = &flows->pool->options;
    struct node_host assigned = {0}, hosts[PPN_ENDPOINTS_MAX] = {0};
    uint64_t revision = address_assigned(flows->shared, &flows->pool->identity.id, &assigned);
    if (revision != 0 && revision != own->revision) {
        own->revision = revision;
        own->superseded = false;
        save(own, flows->pool);
    }

    uint32_t count = 0;
    bool applies = revision != 0 && !own->superseded && is_worth_advertising(own, &assigned);
    if (applies)
        hosts[count++] = assigned;
    for (uint32_t i = 0; i < own->count && count < PPN_ENDPOINTS_MAX; i++) {
        if (!applies || !replaces(&assigned, &own->configured[i]))
            hosts[count++] = own->configured[i];
    }
    if (count == options->advertise_count &&
        memcmp(options->advertise, hosts, count * sizeof(*hosts)) == 0)
        return;

    memcpy(options->advertise, hosts, sizeof(hosts));
    options->advertise_count = count;
    node_relay_members(flows->relay); /* the relay runs only while an address is advertised */
    node_tell_self(flows->pool);
}
