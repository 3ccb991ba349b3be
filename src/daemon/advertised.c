// SPDX-License-Identifier: ISC
#include "daemon/advertised.h"

#include <stdlib.h>
#include <string.h>

#include "lib/model/endpoint.h"
#include "lib/base/log.h"
#include "node/pool/pool.h"
#include "lib/os/os_address.h"

enum {
    LOOK_AGAIN_S = 60,
    NAME_ADDRESSES_MAX = 2 /* IPv4 and IPv6; LAN addresses need the rest of the profile */
};

struct row {
    bool name; /* false: a numeric address */
    bool failed;
    uint32_t count;
    struct ppn_endpoint endpoints[NAME_ADDRESSES_MAX];
};

struct node_advertised {
    const struct node_pool *pool;
    struct os_timer timer;
    bool looks, closed;
    uint32_t count;
    struct node_host hosts[PPN_ENDPOINTS_MAX]; /* the options that the rows were made from */
    uint32_t at; /* the row being resolved; parallel lookups would occupy all worker threads */
    struct row rows[PPN_ENDPOINTS_MAX];
};

static void look_up(struct node_advertised *advertised);

/* Debian's /etc/hosts maps the machine's own name to a loopback address. Other machines cannot use
 * that address. */
static bool is_loopback(const uint8_t address[static 16])
{
    static const uint8_t loopback6[16] = {[15] = 1};
    return ppn_address_is_loopback4(address) || memcmp(address, loopback6, 16) == 0;
}

static void take(struct node_advertised *advertised, const struct ppn_endpoint *endpoints,
                 uint32_t count)
{
    const char *host = advertised->pool->options.advertise[advertised->at].host;
    struct row *row = &advertised->rows[advertised->at], found = {.name = true};
    for (uint32_t i = 0; i < count && found.count < NAME_ADDRESSES_MAX; i++) {
        if (!is_loopback(endpoints[i].address))
            found.endpoints[found.count++] = endpoints[i];
    }
    if (found.count == 0) {
        if (!row->failed)
            ppn_log(PPN_LOG_WARN, "advertise-unknown",
                    "name=%s text=\"no address that others could reach is known for it\"", host);
        row->failed = true;
        return;
    }
    bool changed = row->count != found.count ||
                   memcmp(row->endpoints, found.endpoints, sizeof(found.endpoints)) != 0;
    *row = found;
    if (changed) {
        ppn_log(PPN_LOG_INFO, "advertise", "name=%s addresses=%u", host, found.count);
        node_tell_self(advertised->pool);
    }
}

static void on_resolved(void *context, enum ppn_error error, const struct ppn_endpoint *endpoints,
                        uint32_t count)
{
    struct node_advertised *advertised = context;
    advertised->looks = false;
    if (advertised->closed) {
        free(advertised);
        return;
    }
    take(advertised, endpoints, error == PPN_OK ? count : 0);
    advertised->at++;
    look_up(advertised);
}

static uint16_t port_of(const struct node_pool *pool, uint32_t index)
{
    uint16_t port = pool->options.advertise[index].port;
    return port != 0 ? port : pool->options.listen.port;
}

/* Resolves the first name at or after the row `at`. */
static void look_up(struct node_advertised *advertised)
{
    const struct node_options *options = &advertised->pool->options;
    while (advertised->at < options->advertise_count && !advertised->rows[advertised->at].name)
        advertised->at++;
    if (advertised->at < options->advertise_count)
        advertised->looks =
            os_resolve(advertised->pool->worker, options->advertise[advertised->at].host,
                       port_of(advertised->pool, advertised->at), on_resolved,
                       advertised) == PPN_OK;
    if (!advertised->looks)
        os_timer_after(&advertised->timer, ppn_seconds(LOOK_AGAIN_S));
}

static void on_timer(void *context)
{
    struct node_advertised *advertised = context;
    advertised->at = 0;
    look_up(advertised);
}

struct node_advertised *node_advertised_open(const struct node_pool *pool)
{
    struct node_advertised *advertised = calloc(1, sizeof(*advertised));
    bool names = false;
    if (advertised == NULL)
        return NULL;
    advertised->pool = pool;
    advertised->count = pool->options.advertise_count;
    memcpy(advertised->hosts, pool->options.advertise, sizeof(advertised->hosts));
    os_timer_init(&advertised->timer, pool->loop, on_timer, advertised);
    for (uint32_t i = 0; i < pool->options.advertise_count; i++) {
        struct row *row = &advertised->rows[i];
        row->name = os_endpoint_parse(pool->options.advertise[i].host, port_of(pool, i),
                                      &row->endpoints[0]) != PPN_OK;
        row->endpoints[0].port = port_of(pool, i);
        row->count = row->name ? 0 : 1;
        names = names || row->name;
    }
    if (names)
        look_up(advertised);
    return advertised;
}

void node_advertised_close(struct node_advertised *advertised)
{
    if (advertised == NULL)
        return;
    os_timer_stop(&advertised->timer);
    advertised->closed = true;
    if (!advertised->looks)
        free(advertised);
}

void node_advertised_refresh(struct node_advertised **advertised)
{
    struct node_advertised *old = *advertised;
    const struct node_options *options = &old->pool->options;
    if (old->count == options->advertise_count &&
        memcmp(old->hosts, options->advertise, sizeof(old->hosts)) == 0)
        return;

    struct node_advertised *fresh = node_advertised_open(old->pool);
    if (fresh == NULL)
        return;

    /* Until a new name is resolved, the previous address keeps the relay in use. */
    if (fresh->rows[0].name) {
        fresh->rows[0] = old->rows[0];
        fresh->rows[0].name = true;
    }
    node_advertised_close(old);
    *advertised = fresh;
}

const char *node_advertised_name(const struct node_advertised *advertised)
{
    for (uint32_t i = 0; i < advertised->count; i++) {
        if (advertised->rows[i].name)
            return advertised->hosts[i].host;
    }
    return "";
}

uint32_t node_advertised_list(const struct node_advertised *advertised,
                              struct ppn_endpoint endpoints[static PPN_ENDPOINTS_MAX])
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < advertised->pool->options.advertise_count; i++) {
        const struct row *row = &advertised->rows[i];
        for (uint32_t k = 0; k < row->count && count < PPN_ENDPOINTS_MAX; k++)
            endpoints[count++] = row->endpoints[k];
    }
    return count;
}
