// SPDX-License-Identifier: ISC
#include "node/mesh/fallback.h"

#include <stdlib.h>

#include "lib/base/log.h"
#include "node/mesh/bridge.h"
#include "node/pool/pool.h"

struct process {
    struct node_fallback *fallback;
    uint32_t serial; /* the core's number for this bridge; 0: none */
    struct node_bridge *bridge;
};

struct node_fallback {
    const struct node_pool *pool;
    struct node_fallback_config config;
    struct fallback core;
    struct os_timer timer;
    struct process processes[FALLBACK_BRIDGES_MAX];
};

static void on_bridge(void *context)
{
    struct process *process = context;
    struct node_fallback *fallback = process->fallback;
    struct fallback_event event = {.kind = FALLBACK_BRIDGE,
                                   .bridge = (uint32_t)(process - fallback->processes),
                                   .up = node_bridge_up(process->bridge)};
    node_fallback_tell(fallback, &event);
    fallback->config.changed(fallback->config.context, false);
}

/* Starts and ends processes, until there is one for each bridge that the core wants. */
static void follow(struct node_fallback *fallback)
{
    for (uint32_t i = 0; i < FALLBACK_BRIDGES_MAX; i++) {
        const struct fallback_bridge *wanted = &fallback->core.bridges[i];
        struct process *process = &fallback->processes[i];
        struct node_bridge_target target = {
            .to = wanted->to, .index = (uint8_t)i, .relay_port = wanted->port};
        if (process->serial == wanted->serial)
            continue;
        node_bridge_close(process->bridge);
        process->serial = wanted->serial;
        process->bridge = wanted->serial != 0
                              ? node_bridge_connect(fallback->pool, &target, on_bridge, process)
                              : NULL;
    }
}

void node_fallback_tell(struct node_fallback *fallback, const struct fallback_event *event)
{
    struct fallback_update update;
    if (fallback == NULL)
        return;
    fallback_step(&fallback->core, os_now(fallback->pool->loop), event, &update);
    os_timer_at(&fallback->timer, fallback_deadline(&fallback->core));
    follow(fallback);
    for (uint32_t i = 0; i < update.count; i++)
        fallback->config.ask(fallback->config.context, &update.requests[i]);
    if (!update.changed)
        return;
    ppn_log(PPN_LOG_INFO, "udp", "state=%s", fallback->core.on ? "blocked" : "works");
    fallback->config.changed(fallback->config.context, !fallback->core.on);
}

static void on_timer(void *context)
{
    struct fallback_event event = {.kind = FALLBACK_TICK};
    node_fallback_tell(context, &event);
}

void node_fallback_members(struct node_fallback *fallback)
{
    struct ppn_node_id ids[FALLBACK_RELAYS_MAX];
    struct fallback_event event = {.kind = FALLBACK_RELAYS, .ids = ids};
    struct node_member row;
    uint32_t cursor = 0;
    if (fallback == NULL)
        return;
    while (event.count < FALLBACK_RELAYS_MAX && node_member_next(fallback->pool, &cursor, &row)) {
        if ((row.rights & PPN_RIGHT_RELAY) != 0 &&
            !ppn_node_id_equal(&row.id, &fallback->pool->identity.id))
            ids[event.count++] = row.id;
    }
    node_fallback_tell(fallback, &event);
}

uint32_t node_fallback_bridges(const struct node_fallback *fallback,
                               struct node_fallback_bridge bridges[static FALLBACK_BRIDGES_MAX])
{
    uint32_t count = 0;
    for (uint32_t i = 0; fallback != NULL && fallback->core.on && i < FALLBACK_BRIDGES_MAX; i++) {
        const struct node_bridge *bridge = fallback->processes[i].bridge;
        if (!node_bridge_up(bridge))
            continue;
        bridges[count].relay = fallback->core.bridges[i].relay;
        bridges[count].port = node_bridge_local(bridge, false);
        bridges[count].wireguard = node_bridge_local(bridge, true);
        bridges[count++].tcp = fallback->core.bridges[i].to;
    }
    return count;
}

struct node_fallback *node_fallback_open(const struct node_pool *pool,
                                         const struct node_fallback_config *config)
{
    struct node_fallback *fallback = calloc(1, sizeof(*fallback));
    if (fallback == NULL)
        return NULL;
    fallback->pool = pool;
    fallback->config = *config;
    for (uint32_t i = 0; i < FALLBACK_BRIDGES_MAX; i++)
        fallback->processes[i].fallback = fallback;
    fallback_init(&fallback->core, os_now(pool->loop));
    os_timer_init(&fallback->timer, pool->loop, on_timer, fallback);
    return fallback;
}

void node_fallback_close(struct node_fallback *fallback)
{
    if (fallback == NULL)
        return;
    os_timer_stop(&fallback->timer);
    for (uint32_t i = 0; i < FALLBACK_BRIDGES_MAX; i++)
        node_bridge_close(fallback->processes[i].bridge);
    free(fallback);
}
