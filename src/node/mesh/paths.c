// SPDX-License-Identifier: ISC
#include "node/mesh/paths.h"

#include <stdlib.h>
#include <string.h>

#include "lib/model/endpoint.h"
#include "lib/base/log.h"
#include "node/mesh/fallback.h"
#include "node/mesh/paths_members.h"
#include "node/mesh/paths_step.h"
#include "node/mesh/probe_requests.h"
#include "node/pool/pool.h"
#include "lib/os/os_address.h"
#include "lib/os/os_random.h"
#include "lib/os/os_raw_udp.h"
#include "pool/wire/path.h"

enum {
    PROBE_REQUESTS_MS = 1000,
    FALLBACK_NONCES = 16 /* answers to this many recent pings of the fallback are accepted */
};

static struct member_path *by_tag(const struct node_paths *paths, uint64_t tag)
{
    for (uint32_t i = 0; i < paths->count; i++) {
        if (paths->members[i]->tag == tag)
            return paths->members[i];
    }
    return NULL;
}

static void on_timer(void *context)
{
    struct node_paths *paths = context;
    struct path_event event = {.kind = PATH_TICK};
    struct ppn_instant now = os_now(paths->pool->loop);
    for (uint32_t i = 0; i < paths->count; i++) {
        if (ppn_due(paths->members[i]->deadline, now))
            node_paths_step(paths, paths->members[i], &event);
    }
    node_paths_arm(paths);
}

/* Accepts one probe request a second from each member, because a request makes this node send
 * packets to endpoints that the member chose. */
static void on_probe_request(void *context, const struct ppn_node_id *by, bool moved)
{
    struct node_paths *paths = context;
    struct member_path *member = node_paths_find(paths, by);
    struct path_event event = {.kind = PATH_PROBE_REQUESTED, .moved = moved};
    struct ppn_instant now = os_now(paths->pool->loop);
    if (member == NULL ||
        ppn_before(now, ppn_after(member->probe_requested_at, ppn_ms(PROBE_REQUESTS_MS))))
        return;
    member->probe_requested_at = now;
    node_paths_step(paths, member, &event);
    node_paths_arm(paths);
}

/* ---- packets that arrive ---- */

/* If two others see the same port of this node, its router most likely uses that port for everybody
 * (RFC 4787: endpoint-independent mapping). Then the node announces it, so that others can try it.
 * With IPv6 this is not needed: the node announces its own addresses. */
static void seen_at(struct node_paths *paths, struct ppn_endpoint *by,
                    const struct ppn_endpoint *observed)
{
    struct ppn_endpoint before, after;
    if (!os_endpoint_is_ipv4(observed))
        return;
    bool was = node_paths_seen(paths, &before);
    *by = *observed;
    bool is = node_paths_seen(paths, &after);
    if (was != is || (is && !ppn_endpoint_equal(&before, &after)))
        node_tell_self(paths->pool);
}

static void take_answer(struct node_paths *paths, struct member_path *from,
                        const struct wire_path_packet *packet, const struct ppn_endpoint *where)
{
    struct path_event event = {.from = *where, .nonce = packet->nonce};
    switch (packet->kind) {
    case WIRE_PATH_PONG:
        event.kind = PATH_PONG;
        event.observed = packet->pong.observed;
        event.missed = packet->pong.missed;
        if (from->is_public && node_paths_public_at(from, where))
            seen_at(paths, &paths->seen_by_node, &packet->pong.observed);
        node_paths_step(paths, from, &event);
        return;
    case WIRE_PATH_MAILBOX_IS:
        event.kind = PATH_MAILBOX_IS;
        event.port = packet->mailbox_is.port;
        break;
    case WIRE_PATH_BOUND:
        event.kind = PATH_BOUND;
        if (!ppn_address_is_loopback4(where->address))
            seen_at(paths, &paths->seen_by_relay, &packet->bound.observed);
        break;
    case WIRE_PATH_STALE:
        event.kind = PATH_STALE;
        if (packet->stale.counter > paths->counter)
            paths->counter = packet->stale.counter;
        break;
    case WIRE_PATH_PING:
    case WIRE_PATH_BIND:
    case WIRE_PATH_MAILBOX:
        return;
    }
    /* The answer of a relay may belong to the path of any member. */
    for (uint32_t i = 0; i < paths->count; i++) {
        if (path_waits_for(&paths->members[i]->core, packet->nonce))
            node_paths_step(paths, paths->members[i], &event);
    }
}

static void take_ping(struct node_paths *paths, struct member_path *from,
                      const struct wire_path_packet *packet, const struct ppn_endpoint *where)
{
    struct wire_path_packet answer = {.nonce = packet->nonce};
    struct path_event event = {.kind = PATH_HEARD, .from = *where};
    if (!path_replay_window_accept(&from->window, packet->counter)) {
        answer.kind = WIRE_PATH_STALE;
        answer.stale.counter = from->window.highest;
        (void)node_paths_send(paths, from, &from->key, &answer, where);
        return;
    }
    answer.kind = WIRE_PATH_PONG;
    answer.pong.observed = *where;
    answer.pong.size = packet->size;
    answer.pong.missed = path_missed(&from->core);
    (void)node_paths_send(paths, from, &from->key, &answer, where);
    node_paths_step(paths, from, &event);
}

/* Whether this kind of packet may have that key. The process of a relay has only the relay key, so
 * it cannot answer for its node. */
static bool fits(const struct wire_path_packet *packet, bool relay_key)
{
    switch (packet->kind) {
    case WIRE_PATH_PING:
    case WIRE_PATH_PONG:
        return !relay_key || packet->kind == WIRE_PATH_PONG;
    case WIRE_PATH_BOUND:
    case WIRE_PATH_MAILBOX_IS:
        return relay_key;
    case WIRE_PATH_STALE:
        return true;
    case WIRE_PATH_BIND:
    case WIRE_PATH_MAILBOX:
        return false;
    }
    return false;
}

/* Only an answer to a recent request proves that UDP works. An old one may have been recorded and
 * sent again. */
static bool was_asked(const struct node_paths *paths, uint64_t nonce)
{
    if (paths->fallback_nonce - nonce < FALLBACK_NONCES)
        return true;
    for (uint32_t i = 0; i < paths->count; i++) {
        if (path_waits_for(&paths->members[i]->core, nonce))
            return true;
    }
    return false;
}

static void on_receive(void *context, const struct ppn_endpoint *from, struct ppn_slice datagram)
{
    struct node_paths *paths = context;
    const struct fallback_event answered = {.kind = FALLBACK_ANSWERED, .endpoint = from};
    struct wire_path_packet packet;
    uint64_t sender, recipient;
    if (!wire_path_peek(datagram, &sender, &recipient)) {
        paths->on_other(paths->context, from, datagram);
        return;
    }
    if (recipient != paths->tag)
        return;
    struct member_path *member = by_tag(paths, sender);
    if (member == NULL)
        return;
    enum ppn_error error = wire_path_decode(datagram, &member->key, &packet);
    bool relay_key = error == PPN_ERROR_SIGNATURE;
    if (relay_key)
        error = wire_path_decode(datagram, &member->relay_key, &packet);
    if (error != PPN_OK || !fits(&packet, relay_key))
        return;
    if (!wire_path_is_request(packet.kind))
        paths->on_answer(paths->context, &member->id, packet.nonce);
    if (!wire_path_is_request(packet.kind) && was_asked(paths, packet.nonce))
        node_fallback_tell(paths->fallback, &answered);
    if (packet.kind == WIRE_PATH_PING)
        take_ping(paths, member, &packet, from);
    else if (packet.kind != WIRE_PATH_PONG || !relay_key)
        take_answer(paths, member, &packet, from);
    node_paths_arm(paths);
}

/* ---- for other parts of the node ---- */

bool node_paths_seen(const struct node_paths *paths, struct ppn_endpoint *endpoint)
{
    if (paths == NULL || paths->seen_by_node.port == 0 ||
        !ppn_endpoint_equal(&paths->seen_by_node, &paths->seen_by_relay))
        return false;
    *endpoint = paths->seen_by_node;
    return true;
}

bool node_paths_tcp_endpoint(const struct node_paths *paths, const struct ppn_endpoint *endpoint,
                             struct ppn_endpoint *tcp)
{
    struct node_fallback_bridge bridges[FALLBACK_BRIDGES_MAX];
    uint32_t count = paths != NULL ? node_fallback_bridges(paths->fallback, bridges) : 0;
    for (uint32_t i = 0; i < count; i++) {
        if (memcmp(bridges[i].port.address, endpoint->address, sizeof(endpoint->address)) != 0)
            continue;
        *tcp = bridges[i].tcp;
        return true;
    }
    return false;
}

bool node_paths_blocked(const struct node_paths *paths)
{
    struct node_fallback_bridge bridges[FALLBACK_BRIDGES_MAX];
    uint32_t count = paths != NULL ? node_fallback_bridges(paths->fallback, bridges) : 0;

    /* If a relay's machine answers over UDP, its own firewall is the cause. */
    for (uint32_t i = 0; i < count; i++) {
        const struct path *core = node_paths_core(paths, &bridges[i].relay);
        const struct path_candidate *used = core != NULL ? path_current(core) : NULL;
        if (used != NULL && used->proven && used->class == PATH_PUBLIC)
            return false;
    }
    return count > 0;
}

void node_paths_gossip(struct node_paths *paths, const struct ppn_node_id *id,
                       enum path_gossip gossip)
{
    struct member_path *member = node_paths_find(paths, id);
    if (member == NULL)
        return;

    node_paths_step(paths, member, &(struct path_event){.kind = PATH_GOSSIP, .gossip = gossip});
    node_paths_arm(paths);
}

void node_paths_probe(struct node_paths *paths, const struct ppn_node_id *id)
{
    if (paths != NULL)
        on_probe_request(paths, id, false);
}

bool node_paths_ping(struct node_paths *paths, const struct ppn_node_id *id,
                     const struct ppn_endpoint *to, bool relay, uint64_t nonce)
{
    const struct member_path *member = node_paths_find(paths, id);
    struct wire_path_packet packet = {.kind = WIRE_PATH_PING, .nonce = nonce};
    if (member != NULL)
        (void)node_paths_send(paths, member, relay ? &member->relay_key : &member->key, &packet, to);
    return member != NULL;
}

const struct wire_path_key *node_paths_key(const struct node_paths *paths,
                                           const struct ppn_node_id *id)
{
    const struct member_path *member = node_paths_find(paths, id);
    return member != NULL ? &member->key : NULL;
}

void node_paths_broadcast(struct node_paths *paths, const char *interface,
                          const uint8_t source[static 16], uint16_t port, struct ppn_slice datagram)
{
    enum ppn_error error =
        paths != NULL ? os_raw_udp_broadcast(paths->raw, interface, source, port, datagram) : PPN_OK;
    if (error != PPN_OK)
        ppn_log(PPN_LOG_DEBUG, "broadcast-unsent", "interface=%s cause=\"%s\"", interface,
                ppn_error_text(error));
}

bool node_paths_next_endpoint(const struct node_paths *paths, const struct ppn_node_id *id,
                              const struct path_peer *peer, struct ppn_endpoint *next)
{
    const struct member_path *member = node_paths_find(paths, id);
    return path_next_endpoint(member != NULL ? &member->core : NULL, peer, next);
}

const struct path *node_paths_core(const struct node_paths *paths, const struct ppn_node_id *id)
{
    const struct member_path *member = node_paths_find(paths, id);
    return member != NULL && member->has_profile ? &member->core : NULL;
}

bool node_paths_whose_relay(const struct node_paths *paths, const struct ppn_endpoint *endpoint,
                            struct ppn_node_id *id)
{
    const struct member_path *relay = paths != NULL ? node_paths_relay_at(paths, endpoint) : NULL;
    if (relay != NULL)
        *id = relay->id;
    return relay != NULL;
}

/* ---- open and close ---- */

/* Pings a relay, only to see whether it answers by UDP. */
static void ask_relay(void *context, const struct fallback_request *request)
{
    struct node_paths *paths = context;
    (void)node_paths_ping(paths, &request->relay, &request->to, request->relay_port,
                          ++paths->fallback_nonce);
}

static void on_fallback(void *context, bool udp_works)
{
    node_paths_fallback(context, udp_works);
}

static void open_probe_requests(struct node_paths *paths)
{
    struct ppn_failure failure = {0};
    const struct node_probe_requests_config config = {.context = paths,
                                                      .received = on_probe_request};
    if (node_probe_requests_open(paths->pool, &config, &paths->probe_requests, &failure) != PPN_OK)
        ppn_log(PPN_LOG_WARN, "paths", "text=\"%s\"", failure.text);
}

void node_paths_rebind(struct node_paths *paths)
{
    if (paths == NULL)
        return;
    node_probe_requests_close(paths->probe_requests);
    paths->probe_requests = NULL;
    open_probe_requests(paths);
}

enum ppn_error node_paths_open(const struct node_paths_config *config, struct node_paths **out,
                               struct ppn_failure *failure)
{
    const struct node_pool *pool = config->pool;
    struct node_paths *paths = calloc(1, sizeof(*paths));
    if (paths == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    struct os_raw_udp_config raw = {.port = pool->options.listen.port,
                                    .first_byte = WIRE_PATH_MAGIC,
                                    .on_receive = on_receive,
                                    .context = paths};
    paths->pool = pool;
    paths->networks = config->networks;
    paths->context = config->context;
    paths->on_event = config->on_event;
    paths->on_answer = config->on_answer;
    paths->on_other = config->on_other;
    paths->tag = wire_path_tag(&pool->network, &pool->identity.id);
    os_timer_init(&paths->timer, pool->loop, on_timer, paths);
    enum ppn_error error = os_raw_udp_open(pool->loop, &raw, &paths->raw, failure);
    if (error != PPN_OK) {
        free(paths);
        return error;
    }
    open_probe_requests(paths);
    const struct node_fallback_config fallback = {
        .context = paths, .ask = ask_relay, .changed = on_fallback};
    paths->fallback_nonce = os_random_u64();
    paths->behind_nat = config->behind_nat;
    if (paths->behind_nat)
        paths->fallback = node_fallback_open(pool, &fallback);
    *out = paths;
    return PPN_OK;
}

void node_paths_close(struct node_paths *paths)
{
    if (paths == NULL)
        return;
    os_timer_stop(&paths->timer);
    node_probe_requests_close(paths->probe_requests);
    node_fallback_close(paths->fallback);
    os_raw_udp_close(paths->raw);
    for (uint32_t i = 0; i < paths->count; i++)
        free(paths->members[i]);
    free(paths);
}
