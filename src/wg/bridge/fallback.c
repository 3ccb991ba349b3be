// SPDX-License-Identifier: ISC
#include "wg/bridge/fallback.h"

#include "lib/base/assert.h"
#include "lib/model/endpoint.h"

_Static_assert(FALLBACK_DOUBT_MS + FALLBACK_ASKS * FALLBACK_ASK_MS < 10000,
               "a blocked network is left in 10 s");

/* ---- relays ---- */

static struct fallback_relay *find(struct fallback *fallback, const struct ppn_node_id *id)
{
    for (uint32_t i = 0; i < fallback->relay_count; i++) {
        if (ppn_node_id_equal(&fallback->list[i].id, id))
            return &fallback->list[i];
    }
    return NULL;
}

/* IPv4 if this machine has it. Port 0: not known. */
static const struct ppn_endpoint *endpoint_of(const struct fallback *fallback,
                                              const struct fallback_relay *relay)
{
    bool ipv6 = !fallback->ipv4;
    if (!relay->has_profile)
        return &relay->hint;
    return &relay->public[relay->public[ipv6].port != 0 ? ipv6 : !ipv6];
}

/* The endpoint for a bridge to this relay. False: there is none. */
static bool target_of(const struct fallback *fallback, const struct fallback_relay *relay,
                      struct fallback_bridge *bridge)
{
    const struct ppn_endpoint *endpoint = endpoint_of(fallback, relay);
    bridge->relay = relay->id;
    bridge->to = *endpoint;
    bridge->to.port = relay->has_profile ? relay->tcp_port : PPN_PORT_RELAY_TCP;
    bridge->port = relay->has_profile ? relay->port : PPN_PORT_RELAY;
    return endpoint->port != 0 && bridge->to.port != 0 && bridge->port != 0;
}

/* Whether an answer from this port shows that relaying works. Without a profile any port counts. */
static bool is_relaying_port(const struct fallback_relay *relay, uint16_t port)
{
    if (!relay->has_profile)
        return true;
    if (relay->last_mailbox != 0)
        return port > relay->port && port <= relay->last_mailbox;
    return port != relay->public[0].port && port != relay->public[1].port;
}

static bool is_relay(const struct fallback *fallback, const struct ppn_endpoint *endpoint,
                     bool any_port)
{
    for (uint32_t i = 0; i < fallback->relay_count; i++) {
        const struct fallback_relay *relay = &fallback->list[i];
        const struct ppn_endpoint *at = relay->has_profile ? relay->public : &relay->hint;
        if (!any_port && !is_relaying_port(relay, endpoint->port))
            continue;
        for (int k = 0; k < (relay->has_profile ? 2 : 1); k++) {
            if (at[k].port != 0 && memcmp(at[k].address, endpoint->address, 16) == 0)
                return true;
        }
    }
    return false;
}

static void take_relays(struct fallback *fallback, const struct fallback_event *event)
{
    struct fallback_relay list[FALLBACK_RELAYS_MAX];
    uint32_t count = event->count < FALLBACK_RELAYS_MAX ? event->count : FALLBACK_RELAYS_MAX;
    for (uint32_t i = 0; i < count; i++) {
        const struct fallback_relay *known = find(fallback, &event->ids[i]);
        list[i] = known != NULL ? *known : (struct fallback_relay){.id = event->ids[i]};
    }
    memcpy(fallback->list, list, count * sizeof(list[0]));
    fallback->relay_count = count;
}

static void take_profile(struct fallback_relay *relay, const struct ppn_profile *profile)
{
    relay->has_profile = true;
    relay->public[0].port = relay->public[1].port = 0;
    for (uint32_t i = 0; i < profile->candidate_count; i++) {
        const struct ppn_candidate *candidate = &profile->candidates[i];
        struct ppn_endpoint *endpoint =
            &relay->public[!ppn_address_is_ipv4(candidate->endpoint.address)];
        if (candidate->kind == PPN_ENDPOINT_PUBLIC && endpoint->port == 0)
            *endpoint = candidate->endpoint;
    }
    relay->port = profile->relay_port;
    relay->last_mailbox = profile->relay_port_last;
    relay->tcp_port = profile->relay_tcp_port;
}

/* ---- bridges ---- */

static struct fallback_bridge *bridge_to(struct fallback *fallback, const struct ppn_node_id *relay)
{
    for (uint32_t i = 0; i < FALLBACK_BRIDGES_MAX; i++) {
        if (fallback->bridges[i].serial != 0 &&
            ppn_node_id_equal(&fallback->bridges[i].relay, relay))
            return &fallback->bridges[i];
    }
    return NULL;
}

static void drop(struct fallback_bridge *bridge)
{
    *bridge = (struct fallback_bridge){.serial = 0};
}

static void drop_all(struct fallback *fallback)
{
    for (uint32_t i = 0; i < FALLBACK_BRIDGES_MAX; i++)
        drop(&fallback->bridges[i]);
}

/* Drops bridges to relays that are gone or have other addresses now. */
static void drop_wrong(struct fallback *fallback)
{
    for (uint32_t i = 0; i < FALLBACK_BRIDGES_MAX; i++) {
        struct fallback_bridge *bridge = &fallback->bridges[i], target;
        const struct fallback_relay *relay =
            bridge->serial != 0 ? find(fallback, &bridge->relay) : NULL;
        if (relay == NULL || !target_of(fallback, relay, &target) || target.port != bridge->port ||
            !ppn_endpoint_equal(&target.to, &bridge->to))
            drop(bridge);
    }
}

static struct fallback_bridge *free_bridge(struct fallback *fallback)
{
    for (uint32_t i = 0; i < FALLBACK_BRIDGES_MAX; i++) {
        if (fallback->bridges[i].serial == 0)
            return &fallback->bridges[i];
    }
    return NULL;
}

/* Adds bridges to the first relays that offer TCP. Relays whose bridge was replaced come last. */
static void add_bridges(struct fallback *fallback, struct ppn_instant now)
{
    for (int pass = 0; pass < 2; pass++) {
        for (uint32_t i = 0; i < fallback->relay_count; i++) {
            struct fallback_relay *relay = &fallback->list[i];
            struct fallback_bridge *bridge = free_bridge(fallback), target = {.alive_at = now};
            if (bridge == NULL || relay->was_replaced != (pass == 1) ||
                bridge_to(fallback, &relay->id) != NULL || !target_of(fallback, relay, &target))
                continue;
            relay->was_replaced = false;
            target.serial = ++fallback->serial;
            *bridge = target;
        }
    }
}

static void replace_dead(struct fallback *fallback, struct ppn_instant now)
{
    struct fallback_bridge target;
    uint32_t others = 0;
    for (uint32_t i = 0; i < fallback->relay_count; i++)
        others += bridge_to(fallback, &fallback->list[i].id) == NULL &&
                  target_of(fallback, &fallback->list[i], &target);
    for (uint32_t i = 0; i < FALLBACK_BRIDGES_MAX; i++) {
        struct fallback_bridge *bridge = &fallback->bridges[i];
        if (bridge->up)
            bridge->alive_at = now;
        if (others == 0 || bridge->serial == 0 ||
            !ppn_due(ppn_after(bridge->alive_at, ppn_ms(FALLBACK_REPLACE_MS)), now))
            continue;
        find(fallback, &bridge->relay)->was_replaced = true;
        drop(bridge);
        others--;
    }
}

/* ---- does UDP work? ---- */

static void forget(struct fallback *fallback, struct ppn_instant now)
{
    fallback->on = fallback->relays = fallback->asking = fallback->unanswered = false;
    fallback->heard_at = fallback->next_at = now;
}

void fallback_init(struct fallback *fallback, struct ppn_instant now)
{
    *fallback = (struct fallback){.linger_until = PPN_NEVER};
    forget(fallback, now);
}

static void doubt(struct fallback *fallback, struct ppn_instant now)
{
    if (fallback->asking)
        return;
    fallback->asking = true;
    fallback->asked = 0;
    fallback->next_at = now;
}

static struct ppn_instant doubt_at(const struct fallback *fallback)
{
    struct ppn_instant stale = ppn_after(fallback->heard_at, ppn_seconds(FALLBACK_FRESH_S));
    return fallback->unanswered
               ? ppn_earlier(stale, ppn_after(fallback->unanswered_at, ppn_ms(FALLBACK_DOUBT_MS)))
               : stale;
}

static void ask(const struct fallback *fallback, struct fallback_update *update)
{
    for (uint32_t i = 0; i < fallback->relay_count; i++) {
        const struct fallback_relay *relay = &fallback->list[i];
        struct fallback_request request = {relay->id, *endpoint_of(fallback, relay),
                                           relay->has_profile};
        if (request.to.port == 0 || (relay->has_profile && relay->port == 0))
            continue;
        if (relay->has_profile)
            request.to.port = relay->last_mailbox != 0 ? relay->last_mailbox : relay->port;
        update->requests[update->count++] = request;
    }
}

static void tick(struct fallback *fallback, struct ppn_instant now, struct fallback_update *update)
{
    if (ppn_due(fallback->linger_until, now)) {
        drop_all(fallback);
        fallback->linger_until = PPN_NEVER;
    }
    if (!fallback->relays)
        return;
    if (ppn_due(doubt_at(fallback), now))
        doubt(fallback, now);
    if (!fallback->asking || !ppn_due(fallback->next_at, now))
        return;
    if (fallback->on)
        replace_dead(fallback, now);
    fallback->on = fallback->on || fallback->asked == FALLBACK_ASKS;
    fallback->asked++;
    fallback->next_at = ppn_after(now, ppn_ms(fallback->on ? FALLBACK_RETRY_MS : FALLBACK_ASK_MS));
    ask(fallback, update);
}

/* Something about the relays changed. */
static void refresh(struct fallback *fallback, struct ppn_instant now)
{
    struct fallback_bridge target;
    bool any = false;
    for (uint32_t i = 0; i < fallback->relay_count; i++)
        any = any || target_of(fallback, &fallback->list[i], &target);
    if (any == fallback->relays)
        return;
    forget(fallback, now);
    fallback->relays = any;
    if (any) /* no relay ever answered by UDP here */
        doubt(fallback, now);
}

static void take(struct fallback *fallback, struct ppn_instant now,
                 const struct fallback_event *event)
{
    struct fallback_relay *relay = event->id != NULL ? find(fallback, event->id) : NULL;
    switch (event->kind) {
    case FALLBACK_TICK:
        return;
    case FALLBACK_RELAYS:
        take_relays(fallback, event);
        refresh(fallback, now);
        return;
    case FALLBACK_PROFILE:
        if (relay != NULL)
            take_profile(relay, event->profile);
        refresh(fallback, now);
        return;
    case FALLBACK_HINT:
        if (relay != NULL && !ppn_address_is_loopback4(event->endpoint->address))
            relay->hint = *event->endpoint;
        refresh(fallback, now);
        return;
    case FALLBACK_ASKED:
        if (!fallback->unanswered && is_relay(fallback, event->endpoint, true)) {
            fallback->unanswered_at = now;
            fallback->unanswered = true;
        }
        return;
    case FALLBACK_ANSWERED:
        if (!is_relay(fallback, event->endpoint, false))
            return;
        fallback->heard_at = now;
        fallback->unanswered = fallback->asking = fallback->on = false;
        return;
    case FALLBACK_BRIDGE:
        PPN_ASSERT(event->bridge < FALLBACK_BRIDGES_MAX);
        fallback->bridges[event->bridge].up = event->up;
        return;
    case FALLBACK_NETWORK_CHANGED:
        fallback->ipv4 = event->ipv4;
        fallback->asking = fallback->on; /* start to count again */
        doubt(fallback, now);
        /* These connections are most likely dead, because the address changed or the machine
         * slept. */
        if (fallback->on)
            drop_all(fallback);
        return;
    }
}

void fallback_step(struct fallback *fallback, struct ppn_instant now,
                   const struct fallback_event *event, struct fallback_update *update)
{
    bool was = fallback->on;
    update->changed = false;
    update->count = 0;
    take(fallback, now, event);
    if (event->kind == FALLBACK_ASKED)
        return;
    drop_wrong(fallback);
    tick(fallback, now, update);
    PPN_ASSERT(!fallback->on || fallback->asking);
    if (fallback->on)
        add_bridges(fallback, now);
    update->changed = fallback->on != was;
    if (fallback->on)
        fallback->linger_until = PPN_NEVER;
    else if (was)
        fallback->linger_until = ppn_after(now, ppn_seconds(FALLBACK_LINGER_S));
}

struct ppn_instant fallback_deadline(const struct fallback *fallback)
{
    if (!fallback->relays)
        return fallback->linger_until;
    return ppn_earlier(fallback->linger_until,
                       fallback->asking ? fallback->next_at : doubt_at(fallback));
}
