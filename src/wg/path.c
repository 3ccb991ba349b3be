// SPDX-License-Identifier: ISC
#include "wg/path.h"

#include <string.h>

#include "lib/base/assert.h"
#include "wg/path_internal.h"

enum {
    LATE_MS = 250, /* a TICK this late means that this machine was busy; the path may work */
    GRACE_MS = 200,
    KEEPALIVES_BYTES = 64 /* two keepalives of WireGuard do not count as traffic */
};

void path_init(struct path *path, struct ppn_instant now, uint64_t seed)
{
    memset(path, 0, sizeof(*path));
    ppn_random_init(&path->random, seed);
    path->looked_at = path->busy_until = now;
    path->since = path->sent_at = path->traffic_until = path->probe_request_at = now;
    path->probe_request_every = ppn_ms(PATH_PROBE_REQUEST_MS);
    path->keepalive = ppn_ms(PATH_KEEPALIVE_MS);
    path->choose_at = PPN_NEVER;
    path_end_quiet(path, now);
}

void path_emit(struct path_updates *updates, const struct path_update *update)
{
    PPN_ASSERT(updates->count < PATH_UPDATES_MAX);
    updates->list[updates->count++] = *update;
}

/* ---- requests ---- */

void path_request_sent(struct path *path, struct path_request *request,
                       const struct path_candidate *candidate, struct ppn_instant now)
{
    PPN_ASSERT(!request->waiting);
    request->nonce = ppn_random_u64(&path->random);
    request->waiting = true;
    request->late = false;
    request->sent_at = now;
    request->at = ppn_after(now, path_timeout(candidate));
}

bool path_request_missed(struct path_request *request, struct ppn_instant now)
{
    if (!request->waiting || !ppn_due(request->at, now))
        return false;
    if (!request->late && ppn_due(ppn_after(request->at, ppn_ms(LATE_MS)), now)) {
        request->late = true;
        request->at = ppn_after(now, ppn_ms(GRACE_MS));
        return false;
    }
    return true;
}

static struct ppn_duration retry_after(uint32_t misses)
{
    PPN_ASSERT(misses > 0);
    uint32_t doubled = misses < 8 ? misses - 1 : 7;
    return path_shorter(ppn_ms((int64_t)PATH_RETRY_MS << doubled), ppn_ms(PATH_RETRY_MAX_MS));
}

static void ask_ping(struct path *path, struct path_candidate *candidate, struct ppn_instant now,
                     struct path_updates *updates)
{
    PPN_ASSERT(candidate->endpoint.port != 0);
    candidate->asked++;
    path_request_sent(path, &candidate->ping, candidate, now);
    path_emit(updates, &(struct path_update){.kind = PATH_SEND_PING,
                                             .to = candidate->endpoint,
                                             .nonce = candidate->ping.nonce});
}

static void ask_relay(struct path *path, struct path_candidate *candidate, struct ppn_instant now,
                      struct path_updates *updates)
{
    bool known = candidate->endpoint.port != 0;
    candidate->asked += !known;
    path_request_sent(path, &candidate->bind, candidate, now);
    path_emit(updates, &(struct path_update){.kind = known ? PATH_SEND_BIND : PATH_SEND_MAILBOX,
                                             .to = known ? candidate->endpoint : candidate->relay,
                                             .nonce = candidate->bind.nonce});
}

/* Makes the paused requests due now. all: also those that are planned for later. */
static void wake(struct path *path, struct ppn_instant now, bool all)
{
    for (size_t i = 0; i < path->candidate_count; i++) {
        struct path_candidate *candidate = &path->candidates[i];
        bool relayed = path_mailbox_class(candidate->class);
        if (relayed && !candidate->bind.waiting &&
            (candidate->bind.at.ns == PPN_NEVER.ns || (all && !candidate->bound)))
            candidate->bind.at = now;
        if (candidate->proven || candidate->ping.waiting || (relayed && !candidate->bound))
            continue;
        if (all || candidate->ping.at.ns == PPN_NEVER.ns)
            candidate->ping.at = now;
    }
}

/* Pings all unproven candidates now, and resets their backoff. */
static void probe_all(struct path *path, struct ppn_instant now)
{
    for (size_t i = 0; i < path->candidate_count; i++) {
        struct path_candidate *candidate = &path->candidates[i];
        if (path_mailbox_class(candidate->class) && !candidate->bound) {
            candidate->bind.waiting = false;
            candidate->bind_misses = 0;
        }
        if (!candidate->proven) {
            candidate->ping.waiting = false;
            candidate->misses = 0;
            if (path_mailbox_class(candidate->class) && !candidate->bound)
                candidate->ping.at = PPN_NEVER;
        }
    }
    wake(path, now, true);
}

/* ---- the state of the device ---- */

static void take_wireguard(struct path *path, struct ppn_instant now,
                           const struct path_event *event)
{
    bool sent = event->wireguard.tx_bytes > path->tx_bytes + KEEPALIVES_BYTES;
    bool came = event->wireguard.rx_bytes > path->rx_bytes + KEEPALIVES_BYTES;
    bool needed = path_needed(path, now);
    path_take_bytes(path, now, sent ? event->wireguard.tx_bytes - path->tx_bytes : 0,
                    came ? event->wireguard.rx_bytes - path->rx_bytes : 0);
    path->looked_at = now;
    path->tx_bytes = event->wireguard.tx_bytes;
    path->rx_bytes = event->wireguard.rx_bytes;
    path->unanswered = sent && !came;
    if (sent || came)
        path->traffic_until = ppn_after(now, ppn_ms(PATH_TRAFFIC_MS));
    if (sent)
        path->sent_at = now;
    if (!needed && path_needed(path, now))
        wake(path, now, false);
    if (event->wireguard.has_endpoint &&
        (!path->has_current || !ppn_endpoint_equal(&path->current, &event->wireguard.endpoint))) {
        /* The latest gossip may have taken the new path, so it says nothing about the old one. */
        path_end_quiet(path, now);
        path_advance_pings(path, now);
        (void)path_heard_candidate(path, &event->wireguard.endpoint, now);
        path->has_current = true;
        path->current = event->wireguard.endpoint;
        path->since = now;
    }
    path_advance_pings(path, now);
}

static void take_probe_request(struct path *path, struct ppn_instant now, bool moved)
{
    path_end_quiet(path, now);
    for (size_t i = 0; i < path->candidate_count; i++) {
        struct path_candidate *candidate = &path->candidates[i];
        if (!candidate->proven)
            continue;
        if (moved && !path_mailbox_class(candidate->class))
            candidate->proven = false;
        if (!candidate->ping.waiting &&
            ppn_due(ppn_after(candidate->proven_at, ppn_ms(PATH_RETRY_MS)), now))
            candidate->ping.at = now;
    }
    probe_all(path, now);
}

static void take_network_change(struct path *path, struct ppn_instant now)
{
    for (size_t i = 0; i < path->candidate_count; i++) {
        struct path_candidate *candidate = &path->candidates[i];
        candidate->proven = candidate->bound = false;
        candidate->observed.port = 0;
        if (path_mailbox_class(candidate->class))
            candidate->ping.at = PPN_NEVER;
        path_mtu_init(&candidate->mtu);
    }
    path_end_quiet(path, now);
    probe_all(path, now);
    path->moved = true;
    path->keepalive = ppn_ms(PATH_KEEPALIVE_MS);
    path->probe_request_at = now;
    path->probe_request_every = ppn_ms(PATH_PROBE_REQUEST_MS);
}

/* ---- time ---- */

/* The path in use missed an answer. Pings the others, to know which of them still work. */
static void ask_spares(struct path *path, const struct path_candidate *used, struct ppn_instant now)
{
    for (size_t i = 0; i < path->candidate_count; i++) {
        struct path_candidate *candidate = &path->candidates[i];
        if (candidate != used && candidate->proven && !candidate->ping.waiting)
            candidate->ping.at = now;
    }
    wake(path, now, false);
}

static void missed_ping(struct path *path, struct path_candidate *candidate, struct ppn_instant now)
{
    bool used = candidate == path_used(path);
    candidate->ping.waiting = false;
    candidate->misses++;
    if (candidate->answered > 0)
        path_outcome(candidate, false);
    if (path_mailbox_class(candidate->class) && candidate->misses == 1 && !candidate->bind.waiting)
        candidate->bind.at = now;
    if (used && candidate->misses == 1)
        ask_spares(path, candidate, now);
    if (candidate->proven && candidate->misses < PATH_MISSES_MAX) {
        candidate->ping.at = now;
        return;
    }
    bool lost = candidate->proven;
    candidate->proven = false;
    candidate->ping.at = ppn_after(now, retry_after(candidate->misses));
    if (used)
        path_end_quiet(path, now);
    if (!used || !lost)
        return;
    path->probe_request_every = ppn_ms(PATH_PROBE_REQUEST_MS);
    wake(path, now, true);
}

static void missed_bind(struct path_candidate *candidate, struct ppn_instant now)
{
    candidate->bind.waiting = false;
    candidate->bind_misses++;
    if (candidate->bound && candidate->bind_misses < PATH_MISSES_MAX) {
        candidate->bind.at = now;
        return;
    }
    candidate->bound = false;
    /* Often enough that both sides soon use the relay again when it is back. */
    candidate->bind.at = ppn_after(
        now, path_shorter(retry_after(candidate->bind_misses), ppn_ms(PATH_PING_SPARE_MS)));
    if (!candidate->proven && !candidate->ping.waiting)
        candidate->ping.at = PPN_NEVER;
    /* A relay that was restarted may have given the mailbox to another member. */
    if (candidate->bind_misses % (2 * PATH_MISSES_MAX) == 0) {
        candidate->endpoint.port = 0;
        candidate->proven = false;
        candidate->ping = (struct path_request){.at = PPN_NEVER};
    }
}

/* ---- the choice of the endpoint ---- */

/* The evidence that an endpoint leads to the peer, best first. */
enum evidence {
    PROVEN,
    PROVEN_SMALL_MTU, /* it loses packets of PATH_MTU_MIN bytes */
    ON_LINK,          /* the peer names it, and it is in a network of this node */
    KNOWN,            /* the peer was reached there before */
    NAMED,            /* the peer names it */
    OTHER_LAN /* a private address of another network; here it may belong to another machine */
};

/* The ranking of all endpoints: by evidence, then by class. Lower is better. */
static int rank(enum evidence evidence, enum path_class class)
{
    return (int)evidence * (PATH_RELAY_TCP + 1) + (int)class;
}

static int rank_proven(const struct path_candidate *candidate)
{
    return rank(path_candidate_mtu(candidate) == 1 ? PROVEN_SMALL_MTU : PROVEN, candidate->class);
}

static int rank_named(const struct path_endpoint *named)
{
    if (named->on_link)
        return rank(ON_LINK, PATH_LAN);
    return rank(named->class == PATH_LAN ? OTHER_LAN : NAMED, named->class);
}

static size_t index_of(const struct ppn_endpoint *list, size_t count,
                       const struct ppn_endpoint *endpoint)
{
    size_t at = 0;
    while (at < count && !ppn_endpoint_equal(&list[at], endpoint))
        at++;
    return at;
}

static void add_once(struct ppn_endpoint *list, size_t *count, const struct ppn_endpoint *endpoint)
{
    if (endpoint->port != 0 && index_of(list, *count, endpoint) == *count)
        list[(*count)++] = *endpoint;
}

bool path_next_endpoint(const struct path *path, const struct path_peer *peer,
                        struct ppn_endpoint *next)
{
    enum path_state state = path != NULL ? path_state(path) : PATH_UNANSWERED;
    struct ppn_endpoint order[PPN_ENDPOINTS_MAX + 1];
    size_t count = 0;
    PPN_ASSERT(peer->named_count <= PPN_ENDPOINTS_MAX);
    if (state == PATH_PROVEN ||
        (peer->current.port != 0 && (!peer->spent || state == PATH_PROBING)))
        return false;
    /* The peer may have started a session after the device was last read. An endpoint that is
     * probably wrong must not replace the endpoint of that session. */
    int worst = rank(peer->fresh ? OTHER_LAN : NAMED, PATH_PUNCHED);
    for (int wanted = rank(ON_LINK, PATH_LAN); wanted <= worst; wanted++) {
        if (wanted == rank(KNOWN, PATH_LAN))
            add_once(order, &count, &peer->known);
        for (size_t i = 0; i < peer->named_count; i++) {
            if (rank_named(&peer->named[i]) == wanted)
                add_once(order, &count, &peer->named[i].endpoint);
        }
    }
    if (count == 0)
        return false;
    size_t after = index_of(order, count, &peer->current) + 1;
    *next = order[after < count ? after : 0];
    return !ppn_endpoint_equal(next, &peer->current);
}

static bool better(const struct path_candidate *a, const struct path_candidate *b)
{
    if (b == NULL)
        return true;
    if (rank_proven(a) != rank_proven(b))
        return rank_proven(a) < rank_proven(b);
    return a->rtt.ns < b->rtt.ns;
}

/* The path in use was just probed again, because addresses changed or the peer asked for it. Until
 * this time its answer may still come. */
static struct ppn_instant awaited_until(const struct path_candidate *candidate)
{
    const struct path_request *request = path_mailbox_class(candidate->class) && !candidate->bound
                                             ? &candidate->bind
                                             : &candidate->ping;
    struct ppn_duration patience = ppn_ns(2 * candidate->rtt.ns + ppn_ms(GRACE_MS / 2).ns);
    bool asked = candidate->answered > 0 && candidate->misses == 0 && candidate->bind_misses == 0;
    return asked && request->waiting ? ppn_after(request->sent_at, patience) : request->sent_at;
}

/* Whether `best` is to replace `used`. Within a class it must be faster by a third and 5 ms, so
 * that small changes of the round trip do not matter. */
static bool worth(const struct path *path, const struct path_candidate *best,
                  const struct path_candidate *used, struct ppn_instant now)
{
    if (used == NULL)
        return true;
    if (!used->proven)
        return true;
    if (rank_proven(best) != rank_proven(used))
        return better(best, used);
    return best->rtt.ns + best->rtt.ns / 2 + ppn_ms(5).ns < used->rtt.ns &&
           ppn_due(ppn_after(path->since, ppn_ms(PATH_STAY_MS)), now);
}

static void choose(struct path *path, struct ppn_instant now, struct path_updates *updates)
{
    struct path_candidate *best = NULL, *used = path_used(path);
    for (size_t i = 0; i < path->candidate_count; i++) {
        struct path_candidate *candidate = &path->candidates[i];
        if (candidate->proven && (candidate->misses == 0 || candidate == used) &&
            better(candidate, best))
            best = candidate;
    }
    path->choose_at = PPN_NEVER;
    if (best == NULL || best == used || !worth(path, best, used, now))
        return;
    if (used != NULL && !used->proven && !ppn_due(awaited_until(used), now)) {
        path->choose_at = awaited_until(used);
        return;
    }
    PPN_ASSERT(best->proven && best->endpoint.port != 0);
    path->current = best->endpoint;
    path->has_current = true;
    path->since = now;
    path_end_quiet(path, now);
    /* The peer's WireGuard learns our new endpoint from the probe request. */
    path->switched = true;
    path->probe_request_at = ppn_after(now, ppn_ms(PATH_PROBE_REQUEST_SOON_MS));
    if (!best->mtu.request.waiting && ppn_due(best->mtu.request.at, now))
        best->mtu.request.at = path->probe_request_at; /* its MTU may have changed */
    if (!best->ping.waiting)
        best->ping.at = ppn_earlier(best->ping.at, ppn_after(now, path_pace(path, best, now)));
    path_emit(updates, &(struct path_update){.kind = PATH_ENDPOINT, .to = best->endpoint});
}

/* A probe request is useful after a change, and while only a relay is found: a direct path may work
 * if both sides probe at the same time. */
static bool may_send_probe_request(const struct path *path)
{
    const struct path_candidate *used = path_current(path);
    return used != NULL && used->proven &&
           (path->switched || path->moved || used->class >= PATH_RELAY);
}

static void send_probe_request(struct path *path, struct ppn_instant now,
                               struct path_updates *updates)
{
    if (!may_send_probe_request(path) || !ppn_due(path->probe_request_at, now))
        return;
    path->probe_request_at = ppn_after(now, path->probe_request_every);
    if (!path->switched && !path->moved && !path_needed(path, now))
        return;
    if (path->probe_request_every.ns < ppn_ms(PATH_RETRY_MAX_MS).ns)
        path->probe_request_every = ppn_ns(path->probe_request_every.ns * 2);
    path_emit(updates,
              &(struct path_update){.kind = PATH_SEND_PROBE_REQUEST, .moved = path->moved});
    path->switched = path->moved = false;
    if (path_current(path)->class >= PATH_RELAY)
        probe_all(path, now);
}

/* True: send it now. A request that is due but not needed is paused until wake() is called. */
static bool due(const struct path *path, const struct path_candidate *candidate,
                struct path_request *request, struct ppn_instant now)
{
    if (request->waiting || !ppn_due(request->at, now))
        return false;
    if (candidate == path_current(path) || path_needed(path, now))
        return true;
    request->at = PPN_NEVER;
    return false;
}

static void run_candidate(struct path *path, struct path_candidate *candidate,
                          struct ppn_instant now, struct path_updates *updates)
{
    if (path_mailbox_class(candidate->class) && due(path, candidate, &candidate->bind, now))
        ask_relay(path, candidate, now, updates);
    path_mtu_run(path, candidate, now, updates);
    if (due(path, candidate, &candidate->ping, now))
        ask_ping(path, candidate, now, updates);
    bool rests = !candidate->ping.waiting && candidate->ping.at.ns == PPN_NEVER.ns;
    if (path_mailbox_class(candidate->class) && !candidate->bind.waiting &&
        candidate->bind.at.ns == PPN_NEVER.ns)
        candidate->bound = false;
    if (rests) {
        candidate->proven = false;
        candidate->misses = 0;
    }
}

static void run(struct path *path, struct ppn_instant now, struct path_updates *updates)
{
    for (size_t i = 0; i < path->candidate_count; i++) {
        struct path_candidate *candidate = &path->candidates[i];
        if (path_request_missed(&candidate->bind, now))
            missed_bind(candidate, now);
        if (path_request_missed(&candidate->ping, now))
            missed_ping(path, candidate, now);
    }
    send_probe_request(path, now, updates);
    for (size_t i = 0; i < path->candidate_count; i++)
        run_candidate(path, &path->candidates[i], now, updates);
    choose(path, now, updates);
}

enum ppn_error path_step(struct path *path, struct ppn_instant now, const struct path_event *event,
                         struct path_updates *updates)
{
    struct path_candidate *candidate;
    updates->count = 0;
    switch (event->kind) {
    case PATH_TICK:
        break;
    case PATH_CANDIDATES:
        if (path_take_candidates(path, now, event) != PPN_OK)
            return PPN_ERROR_INVALID;
        break;
    case PATH_PONG:
    case PATH_MAILBOX_IS:
    case PATH_BOUND:
        path_take_answer(path, now, event);
        break;
    case PATH_STALE:
        path_take_stale(path, now, event->nonce);
        break;
    case PATH_TOO_BIG:
        path_take_too_big(path, now, event->nonce);
        break;
    case PATH_HEARD:
        candidate = path_heard_candidate(path, &event->from, now);
        if (candidate != NULL && !candidate->proven && !candidate->ping.waiting &&
            (!path_mailbox_class(candidate->class) || candidate->bound))
            candidate->ping.at = now;
        if (candidate == path_used(path) && candidate != NULL)
            path_take_gossip(path, now, PATH_GOSSIP_PING_RECEIVED);
        break;
    case PATH_GOSSIP:
        path_take_gossip(path, now, event->gossip);
        break;
    case PATH_WIREGUARD:
        take_wireguard(path, now, event);
        break;
    case PATH_PROBE_REQUESTED:
        take_probe_request(path, now, event->moved);
        break;
    case PATH_NETWORK_CHANGED:
        take_network_change(path, now);
        break;
    }
    run(path, now, updates);
    return PPN_OK;
}

struct ppn_instant path_deadline(const struct path *path)
{
    struct ppn_instant deadline = path->choose_at;
    for (size_t i = 0; i < path->candidate_count; i++) {
        const struct path_candidate *candidate = &path->candidates[i];
        deadline = ppn_earlier(deadline, candidate->ping.at);
        if (path_mailbox_class(candidate->class))
            deadline = ppn_earlier(deadline, candidate->bind.at);
        deadline = ppn_earlier(deadline, path_mtu_deadline(path, candidate));
    }
    if (may_send_probe_request(path))
        deadline = ppn_earlier(deadline, path->probe_request_at);
    return deadline;
}
