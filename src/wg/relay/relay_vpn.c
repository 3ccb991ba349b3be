// SPDX-License-Identifier: ISC
#include "wg/relay/relay_vpn.h"

#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/hash.h"
#include "lib/model/endpoint.h"
#include "wg/relay/mac1.h"
#include "wg/relay/relay_internal.h"

/* ---- WireGuard's messages ---- */

enum message_type { MALFORMED, INITIATION, RESPONSE, COOKIE, DATA };
enum { RESPONSE_SIZE = 92, COOKIE_SIZE = 64, DATA_SIZE_MIN = 32 };

struct message {
    enum message_type type;
    uint32_t sender, receiver; /* the indices that this type has */
};

static struct message read_message(const uint8_t *bytes, size_t size)
{
    if (size < DATA_SIZE_MIN || (bytes[1] | bytes[2] | bytes[3]) != 0)
        return (struct message){.type = MALFORMED};

    uint32_t index = ppn_read_u32(bytes + 4);
    if (bytes[0] == DATA)
        return (struct message){DATA, .receiver = index};
    if (bytes[0] == INITIATION && size == WG_INITIATION_SIZE)
        return (struct message){INITIATION, .sender = index};
    if (bytes[0] == RESPONSE && size == RESPONSE_SIZE)
        return (struct message){RESPONSE, .sender = index, .receiver = ppn_read_u32(bytes + 8)};
    if (bytes[0] == COOKIE && size == COOKIE_SIZE)
        return (struct message){COOKIE, .receiver = index};
    return (struct message){.type = MALFORMED};
}

static size_t size_at(const struct relay_datagrams *datagrams, size_t offset)
{
    size_t left = datagrams->bytes.size - offset;
    return left < datagrams->segment ? left : datagrams->segment;
}

/* The kernel may merge the server's packets for different devices, since they share one flow. */
static uint32_t measure_run(const struct relay_datagrams *datagrams, const struct message *first,
                            size_t *size)
{
    uint32_t packets = 1;

    for (*size = size_at(datagrams, 0); first->type == DATA && *size < datagrams->bytes.size;
         packets++) {
        size_t next_size = size_at(datagrams, *size);
        struct message next = read_message(datagrams->bytes.data + *size, next_size);
        if (next.type != DATA || next.receiver != first->receiver)
            break;
        *size += next_size;
    }
    return packets;
}

/* ---- sessions ---- */

static struct relay_session *set_of(struct relay *relay, enum relay_session_state state,
                                    uint32_t index)
{
    return relay->vpn.sessions[state][relay_mix(relay->seed ^ index) % RELAY_SESSION_SETS];
}

static struct relay_session *find(struct relay *relay, struct ppn_instant now,
                                  enum relay_session_state state, uint32_t index)
{
    struct relay_session *set = set_of(relay, state, index);

    for (int i = 0; i < RELAY_SESSION_WAYS; i++) {
        if (set[i].index == index && !ppn_due(set[i].expires, now))
            return &set[i];
    }
    return NULL;
}

/* Replaces the entry that expires first. An index in use is refused, so that nobody can take over a
 * session by copying its index. */
static bool insert(struct relay *relay, struct ppn_instant now, enum relay_session_state state,
                   uint32_t index, const struct relay_session *session)
{
    struct relay_session *set = set_of(relay, state, index), *oldest = set;
    if (find(relay, now, state, index) != NULL)
        return false;

    for (int i = 1; i < RELAY_SESSION_WAYS; i++) {
        if (ppn_before(set[i].expires, oldest->expires))
            oldest = &set[i];
    }

    *oldest = *session;
    oldest->index = index;
    return true;
}

/* ---- limits on initiations ---- */

static uint32_t hash_endpoint(const struct relay *relay, const struct ppn_endpoint *endpoint)
{
    return (uint32_t)ppn_hash64((struct ppn_hash_key){relay->seed, endpoint->port},
                                ppn_slice(endpoint->address, sizeof(endpoint->address)));
}

static void remember_endpoint(struct relay *relay, struct ppn_instant now,
                              const struct relay_session *confirmed)
{
    uint32_t hash = hash_endpoint(relay, &confirmed->device);
    struct relay_session *known = find(relay, now, RELAY_KNOWN, hash);

    if (known == NULL)
        (void)insert(relay, now, RELAY_KNOWN, hash, confirmed);
    else if (ppn_before(known->expires, confirmed->expires))
        known->expires = confirmed->expires;
}

/* A connected device has its own leaky bucket, so that it can renew its session during a flood. Other
 * sources share the rest, by IPv4 address or IPv6 /48. */
static struct ppn_instant *bucket_of(struct relay *relay, struct ppn_instant now,
                                     const struct ppn_endpoint *source)
{
    struct relay_session *known = find(relay, now, RELAY_KNOWN, hash_endpoint(relay, source));
    if (known != NULL && ppn_endpoint_equal(&known->device, source))
        return &known->drained;

    uint64_t hash =
        ppn_hash64((struct ppn_hash_key){relay->seed, 0},
                   ppn_slice(source->address, ppn_address_is_ipv4(source->address) ? 16 : 6));
    return &relay->vpn.drained[hash % RELAY_VPN_SOURCES];
}

static bool may_initiate(struct relay *relay, struct ppn_instant now,
                         const struct ppn_endpoint *source)
{
    const int64_t cost_ms = 1000 / RELAY_VPN_INITIATIONS_S;
    struct ppn_instant *drained = bucket_of(relay, now, source);

    if (ppn_before(*drained, now))
        *drained = now;
    if (ppn_to_ms(ppn_between(now, *drained)) >= RELAY_VPN_INITIATIONS_BURST * cost_ms)
        return false;

    *drained = ppn_after(*drained, ppn_ms(cost_ms));
    return true;
}

/* ---- forwarding ---- */

static enum relay_verdict from_device(struct relay *relay, struct ppn_instant now,
                                      const struct relay_datagrams *datagrams,
                                      const struct message *message)
{
    if (message->type == INITIATION) {
        struct relay_session pending = {.device_index = message->sender,
                                        .device = datagrams->source,
                                        .expires =
                                            ppn_after(now, ppn_seconds(RELAY_VPN_PENDING_S))};
        memcpy(pending.own, datagrams->own, sizeof(pending.own));

        if (!wg_mac1_is_valid(relay->vpn.mac1_key, datagrams->bytes.data))
            return RELAY_DROP_FORGED;
        if (!may_initiate(relay, now, &datagrams->source))
            return RELAY_DROP_RATE;
        return insert(relay, now, RELAY_PENDING, message->sender, &pending) ? RELAY_FORWARD
                                                                            : RELAY_DROP_STALE;
    }

    struct relay_session *session =
        message->type == DATA ? find(relay, now, RELAY_ANSWERED, message->receiver) : NULL;
    if (session == NULL || !ppn_endpoint_equal(&session->device, &datagrams->source))
        return RELAY_DROP_UNBOUND;

    if (!session->confirmed) {
        session->confirmed = insert(relay, now, RELAY_CONFIRMED, session->device_index, session);
        remember_endpoint(relay, now, session);
    }
    return RELAY_FORWARD;
}

/* The server's own initiations name no receiver, and are dropped. Devices renew their sessions. */
static enum relay_verdict from_server(struct relay *relay, struct ppn_instant now,
                                      const struct message *message, struct relay_route *route)
{
    enum relay_session_state state = message->type == DATA ? RELAY_CONFIRMED : RELAY_PENDING;
    struct relay_session *session = find(relay, now, state, message->receiver);
    if (session == NULL || message->type == INITIATION)
        return RELAY_DROP_PEER;

    route->to = session->device;
    memcpy(route->own, session->own, sizeof(route->own));
    if (message->type == DATA)
        return RELAY_FORWARD;

    struct relay_session answered = *session;
    answered.expires = ppn_after(now, ppn_seconds(RELAY_VPN_SESSION_S));
    session->expires = now;
    return message->type == COOKIE || insert(relay, now, RELAY_ANSWERED, message->sender, &answered)
               ? RELAY_FORWARD
               : RELAY_DROP_STALE;
}

enum relay_verdict relay_vpn_forward(struct relay *relay, struct ppn_instant now,
                                     const struct relay_datagrams *datagrams, size_t *size,
                                     struct relay_route *route)
{
    PPN_ASSERT(datagrams->segment > 0 && datagrams->bytes.size > 0);
    struct message message = read_message(datagrams->bytes.data, size_at(datagrams, 0));
    uint32_t packets = measure_run(datagrams, &message, size);
    enum relay_verdict verdict;

    *route = relay->vpn.route;
    if (message.type == MALFORMED)
        verdict = RELAY_DROP_SHAPE;
    else if (!relay_vpn_has_server(relay, now, RELAY_LIFETIME_S))
        verdict = RELAY_DROP_UNBOUND;
    else if (ppn_endpoint_equal(&datagrams->source, &relay->vpn.route.to))
        verdict = from_server(relay, now, &message, route);
    else
        verdict = from_device(relay, now, datagrams, &message);

    /* Only data counts towards the server's rate, so that strangers cannot use it up. */
    if (verdict == RELAY_FORWARD && message.type == DATA &&
        !relay_charge(relay, relay->vpn.server, now, packets, *size))
        verdict = RELAY_DROP_RATE;

    relay_tally(relay, verdict, packets, *size);
    return verdict;
}
