// SPDX-License-Identifier: ISC
#include "wg/wg.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/model/endpoint.h"
#include "wg/wg_internal.h"

/* The device is read often while a peer is being connected to, else less often. A read takes some
 * microseconds per peer. */
enum {
    OBSERVE_BUSY_MS = 1000,
    OBSERVE_MS = 2000,    /* a dead path can stay unnoticed this long */
    OBSERVE_PEER_MS = 10, /* added per peer, so reading stays at about 0.1 % of a CPU */
    OBSERVE_ALONE_MS = 10000,
    BUSY_S = 30, /* read often for this long after a peer became unreachable */
    RETRY_MIN_MS = 500,
    RETRY_MAX_MS = 8000,
    /* On a proven path a handshake takes one round trip. If both sides start one at the same time,
     * each may drop the other's, since WireGuard accepts one in 20 ms, and both would wait 5 s. So
     * a peer without a handshake after this time is added again. The time is random, so that the
     * two sides do not start together again, and doubled after each try, for slow lines. */
    ADD_AGAIN_MS = 700,
    ADD_AGAIN_JITTER_MS = 500,
    ADD_AGAIN_TRIES = 3,
    ROUTES_OLD = 1 /* a route_mtu that no path has: the routes are made again */
};

static int index_compare(const void *a, const void *b)
{
    return memcmp(((const struct wg_index *)a)->bytes, ((const struct wg_index *)b)->bytes,
                  WG_KEY_SIZE);
}

static int peer_compare(const void *a, const void *b)
{
    return ppn_node_id_compare(&((const struct wg_peer *)a)->node,
                               &((const struct wg_peer *)b)->node);
}

static int entry_compare(const void *a, const void *b)
{
    return memcmp(((const struct wg_entry *)a)->seen.key.bytes,
                  ((const struct wg_entry *)b)->seen.key.bytes, WG_KEY_SIZE);
}

void wg_init(struct wg *wg, const struct wg_config *config, struct ppn_instant now, uint64_t seed)
{
    memset(wg, 0, sizeof(*wg));
    wg->config = *config;
    ppn_random_init(&wg->random, seed);
    wg->retry = ppn_ms(RETRY_MIN_MS);
    wg->observe_at = now;
}

void wg_free(struct wg *wg)
{
    free(wg->peers);
    free(wg->by_key);
    free(wg->singles);
    free(wg->entries);
    memset(wg, 0, sizeof(*wg));
}

static struct wg_peer *peer_find(const struct wg *wg, const struct ppn_node_id *node)
{
    struct wg_peer wanted = {.node = *node};
    if (wg->peer_count == 0)
        return NULL;
    return bsearch(&wanted, wg->peers, wg->peer_count, sizeof(*wg->peers), peer_compare);
}

struct wg_peer *wg_peer_by_key(const struct wg *wg, const struct wg_key *key)
{
    struct wg_index wanted = {.peer = 0};
    memcpy(wanted.bytes, key->bytes, WG_KEY_SIZE);
    if (wg->peer_count == 0)
        return NULL;
    const struct wg_index *found =
        bsearch(&wanted, wg->by_key, wg->peer_count, sizeof(*wg->by_key), index_compare);
    return found == NULL ? NULL : &wg->peers[found->peer];
}

struct wg_entry *wg_entry_find(const struct wg *wg, const struct wg_key *key)
{
    struct wg_entry wanted = {.seen.key = *key};
    if (wg->entry_count == 0)
        return NULL;
    return bsearch(&wanted, wg->entries, wg->entry_count, sizeof(*wg->entries), entry_compare);
}

static void allow(struct wg_allowed *allowed, const uint8_t address[static 16], uint8_t bits)
{
    if (ppn_address_is_zero(address))
        return;
    struct wg_prefix *prefix = &allowed->list[allowed->count++];
    prefix->bits = bits;
    memcpy(prefix->address, address, bits / 8);
}

/* Copies the peer's state from the previous member list. */
static void inherit(const struct wg *wg, struct wg_peer *peer)
{
    const struct wg_peer *before = peer_find(wg, &peer->node);
    struct wg_peer own = *peer;
    if (before != NULL) {
        *peer = *before;
        peer->key = own.key;
        peer->allowed = own.allowed;
        peer->single_first = own.single_first;
        if (!wg_allowed_equal(&before->allowed, &own.allowed))
            peer->route_mtu = ROUTES_OLD;
        return;
    }
    peer->keepalive_s = wg->config.behind_nat ? WG_KEEPALIVE_S : 0;
    peer->add_again_at = PPN_NEVER;
}

/* Fills and sorts an index of keys or of addresses. False: two are equal. */
static bool index_fill(struct wg_index *index, const struct wg_peer *peers, size_t count, bool keys)
{
    for (size_t i = 0; i < count; i++) {
        memset(&index[i], 0, sizeof(index[i]));
        if (keys)
            memcpy(index[i].bytes, peers[i].key.bytes, WG_KEY_SIZE);
        else
            memcpy(index[i].bytes,
                   peers[i].allowed.count > 0 ? peers[i].allowed.list[0].address
                                              : peers[i].node.bytes,
                   16);
        index[i].peer = (uint32_t)i;
    }
    qsort(index, count, sizeof(*index), index_compare);
    for (size_t i = 1; i < count; i++) {
        if (index_compare(&index[i - 1], &index[i]) == 0)
            return false;
    }
    return true;
}

static enum ppn_error take_members(struct wg *wg, const struct wg_event *event)
{
    size_t count = event->members.count;
    if (wg->has_members && event->members.log_version < wg->log_version)
        return PPN_ERROR_STALE;
    if (count > WG_PEERS_MAX)
        return PPN_ERROR_INVALID;
    struct wg_peer *peers = calloc(count + 1, sizeof(*peers));
    struct wg_index *by_key = calloc(count + 1, sizeof(*by_key));
    size_t taken = 0, single_count;
    struct wg_single *singles = wg_singles_take(event, &single_count);
    enum ppn_error error =
        peers == NULL || by_key == NULL || singles == NULL ? PPN_ERROR_NO_MEMORY : PPN_OK;
    for (size_t i = 0; error == PPN_OK && i < count; i++) {
        const struct wg_member *member = &event->members.members[i];
        if (memcmp(member->key.bytes, wg->config.self.bytes, WG_KEY_SIZE) == 0)
            continue;
        struct wg_peer *peer = &peers[taken++];
        peer->node = member->node;
        peer->key = member->key;
        if (!member->device) {
            allow(&peer->allowed, member->address, 96);
            allow(&peer->allowed, member->guests4, 96 + 24);
            allow(&peer->allowed, member->guests6, 96);
        }
        wg_singles_give(singles, single_count, peer);
        inherit(wg, peer);
    }
    if (error == PPN_OK) {
        qsort(peers, taken, sizeof(*peers), peer_compare);
        for (size_t i = 1; i < taken; i++) {
            if (peer_compare(&peers[i - 1], &peers[i]) == 0)
                error = PPN_ERROR_INVALID;
        }
        if (!index_fill(by_key, peers, taken, false) || !index_fill(by_key, peers, taken, true))
            error = PPN_ERROR_INVALID;
    }
    if (error != PPN_OK) {
        free(peers);
        free(by_key);
        free(singles);
        return error;
    }
    free(wg->peers);
    free(wg->by_key);
    free(wg->singles);
    wg->peers = peers;
    wg->by_key = by_key;
    wg->singles = singles;
    wg->peer_count = taken;
    wg->log_version = event->members.log_version;
    wg->has_members = true;
    return PPN_OK;
}

/* Builds the entry for a peer that was read from the device. It keeps the earlier state of the
 * path. */
static struct wg_entry observe_entry(const struct wg *wg, struct ppn_instant now,
                                     const struct wg_observed *seen)
{
    const struct wg_entry *before = wg_entry_find(wg, &seen->key);
    /* If a counter went down, the peer was removed and added again by somebody else. */
    if (before != NULL && seen->tx_bytes < before->seen.tx_bytes)
        before = NULL;
    struct wg_entry entry = {.tried_at = now, .heard_at = now, .unwell_at = now};
    if (before != NULL)
        entry = *before;
    else
        entry.tx_at_try = entry.tx_at_heard = seen->tx_bytes;
    bool was_good = before != NULL && wg_path_good(before, now);
    if (before == NULL || seen->rx_bytes != before->seen.rx_bytes) {
        entry.heard_at = now;
        entry.tx_at_heard = seen->tx_bytes;
    }
    entry.seen = *seen;
    entry.seen_at = now;
    if (wg_path_good(&entry, now)) {
        entry.tries = 0;
        entry.dwell = ppn_ms(0);
    } else if (was_good) {
        entry.unwell_at = now;
    }
    return entry;
}

static void look_again(struct wg *wg, struct wg_peer *peer, struct ppn_instant now)
{
    int64_t wait_ms = ADD_AGAIN_MS + (int64_t)ppn_random_below(&wg->random, ADD_AGAIN_JITTER_MS);
    PPN_ASSERT(peer->add_again_tries <= ADD_AGAIN_TRIES);
    peer->add_again_at = ppn_after(now, ppn_ms(wait_ms << peer->add_again_tries));
}

/* WireGuard itself changes the endpoint when a peer sends from another one. */
static void follow(struct wg_peer *peer, const struct wg_entry *entry, struct ppn_instant now)
{
    const struct wg_observed *seen = &entry->seen;
    if (!seen->has_endpoint)
        return;
    peer->due = peer->due && !ppn_endpoint_equal(&peer->endpoint, &seen->endpoint);
    /* A guess must not replace an endpoint that works. */
    if (!peer->proven && wg_path_good(entry, now))
        peer->due = false;
    if (!peer->due)
        peer->endpoint = seen->endpoint;
    if (wg_path_good(entry, now))
        peer->good = seen->endpoint;
}

/* Marks the peer to be added again if no handshake followed on a proven path. */
static void begin_again(struct wg *wg, struct wg_peer *peer, const struct wg_entry *entry,
                        struct ppn_instant now)
{
    if (!ppn_due(peer->add_again_at, now))
        return;
    peer->add_again_at = PPN_NEVER;
    if (wg_session_alive(entry, now) || !wg_path_tried(entry) ||
        peer->add_again_tries == ADD_AGAIN_TRIES)
        return;
    peer->add_again = true;
    peer->add_again_tries++;
    look_again(wg, peer, now);
}

static enum ppn_error take_observed(struct wg *wg, struct ppn_instant now,
                                    const struct wg_event *event)
{
    size_t count = event->observed.count;
    if (count > WG_DEVICE_PEERS_MAX)
        return PPN_ERROR_INVALID;
    struct wg_entry *entries = calloc(count + 1, sizeof(*entries));
    if (entries == NULL)
        return PPN_ERROR_NO_MEMORY;
    for (size_t i = 0; i < count; i++)
        entries[i] = observe_entry(wg, now, &event->observed.peers[i]);
    qsort(entries, count, sizeof(*entries), entry_compare);
    size_t kept = 0;
    for (size_t i = 0; i < count; i++) {
        if (kept == 0 || entry_compare(&entries[kept - 1], &entries[i]) != 0)
            entries[kept++] = entries[i];
    }
    free(wg->entries);
    wg->entries = entries;
    wg->entry_count = kept;
    wg->entry_capacity = count + 1;
    for (size_t i = 0; i < wg->peer_count; i++) {
        const struct wg_entry *entry = wg_entry_find(wg, &wg->peers[i].key);
        if (entry == NULL)
            continue;
        follow(&wg->peers[i], entry, now);
        begin_again(wg, &wg->peers[i], entry, now);
    }
    return PPN_OK;
}

static bool hurry(const struct wg *wg, struct ppn_instant now)
{
    for (size_t i = 0; i < wg->entry_count; i++) {
        const struct wg_entry *entry = &wg->entries[i];
        if (entry->seen.has_endpoint && !wg_path_good(entry, now) && wg_path_tried(entry) &&
            !ppn_due(ppn_after(entry->unwell_at, ppn_seconds(BUSY_S)), now))
            return true;
        /* It was just added, and a handshake should follow soon. */
        if (entry->seen.has_endpoint && !entry->seen.has_handshake && entry->tries <= 1 &&
            !ppn_due(ppn_after(entry->unwell_at, ppn_seconds(BUSY_S)), now))
            return true;
    }
    return false;
}

/* The state of the device is uncertain: read it again, after a pause that grows. */
static void doubt(struct wg *wg, struct ppn_instant now)
{
    wg->device_known = false;
    wg->observe_at = ppn_after(now, wg->retry);
    wg->retry = ppn_ms(2 * ppn_to_ms(wg->retry));
    if (ppn_to_ms(wg->retry) > RETRY_MAX_MS)
        wg->retry = ppn_ms(RETRY_MAX_MS);
}

static void trust(struct wg *wg, struct ppn_instant now)
{
    wg->device_known = true;
    wg->retry = ppn_ms(RETRY_MIN_MS);
    struct ppn_duration wait = ppn_ms(OBSERVE_ALONE_MS);
    if (hurry(wg, now))
        wait = ppn_ms(OBSERVE_BUSY_MS);
    else if (wg->entry_count > 0)
        wait = ppn_ms(OBSERVE_MS + (int64_t)wg->entry_count * OBSERVE_PEER_MS);
    wg->observe_at = ppn_after(now, wait);
    for (size_t i = 0; i < wg->peer_count; i++)
        wg->observe_at = ppn_earlier(wg->observe_at, wg->peers[i].add_again_at);
}

static enum ppn_error take_answer(struct wg *wg, struct ppn_instant now,
                                  const struct wg_event *event)
{
    if (event->kind == WG_EVENT_APPLIED) {
        if (wg->outstanding != WG_UPDATE_APPLY || event->applied.batch != wg->in_flight.batch)
            return PPN_OK;
        wg->outstanding = WG_UPDATE_NONE;
        if (event->applied.error != PPN_OK) {
            doubt(wg, now);
            return PPN_OK;
        }
        wg_diff_applied(wg, now, &wg->in_flight);
        trust(wg, now);
        return PPN_OK;
    }
    if (wg->outstanding != WG_UPDATE_OBSERVE)
        return PPN_OK;
    enum ppn_error error = event->observed.error;
    if (error == PPN_OK)
        error = take_observed(wg, now, event);
    wg->outstanding = WG_UPDATE_NONE;
    if (error == PPN_OK)
        trust(wg, now);
    else
        doubt(wg, now);
    return PPN_OK;
}

static enum ppn_error take_path(struct wg *wg, struct ppn_instant now, const struct wg_event *event)
{
    const struct ppn_endpoint *endpoint = &event->path.endpoint;
    struct wg_peer *peer = peer_find(wg, &event->path.node);
    if (event->path.mtu != 0 && (event->path.mtu < WG_MTU_MIN || event->path.mtu > WG_MTU))
        return PPN_ERROR_INVALID;
    if (peer == NULL || wg->config.plain)
        return PPN_OK;
    peer->keepalive_s = event->path.keepalive_s;
    if (event->path.mtu != 0)
        peer->mtu = event->path.mtu;
    if (endpoint->port == 0)
        return PPN_OK;
    const struct wg_entry *entry = wg_entry_find(wg, &peer->key);
    bool same = entry != NULL && entry->seen.has_endpoint &&
                ppn_endpoint_equal(&entry->seen.endpoint, endpoint);
    /* An endpoint that is not proven must not replace the one on the device, which is not read
     * yet. */
    peer->due = !same && (event->path.proven || entry != NULL);
    peer->proven = event->path.proven;
    peer->endpoint = *endpoint;
    if (peer->good.port == 0)
        peer->good = *endpoint;
    peer->add_again_at = PPN_NEVER;
    if (!event->path.proven || entry == NULL)
        return PPN_OK;
    /* Also if the session seems alive: its age may be wrong after the machine slept. */
    peer->add_again_tries = 0;
    look_again(wg, peer, now);
    wg->observe_at = ppn_earlier(wg->observe_at, peer->add_again_at);
    return PPN_OK;
}

static void forget_routes(struct wg *wg)
{
    for (size_t i = 0; i < wg->peer_count; i++)
        wg->peers[i].route_mtu = 0;
}

static enum ppn_error take(struct wg *wg, struct ppn_instant now, const struct wg_event *event)
{
    switch (event->kind) {
    case WG_EVENT_TICK:
        return PPN_OK;
    case WG_EVENT_MEMBERS:
        return take_members(wg, event);
    case WG_EVENT_PATH:
        return take_path(wg, now, event);
    case WG_EVENT_APPLIED:
    case WG_EVENT_OBSERVED:
        return take_answer(wg, now, event);
    case WG_EVENT_RESET:
        wg->entry_count = 0;
        forget_routes(wg);
        wg->outstanding = WG_UPDATE_NONE;
        trust(wg, now);
        return PPN_OK;
    case WG_EVENT_ROUTES_GONE:
        forget_routes(wg);
        return PPN_OK;
    }
    PPN_UNREACHABLE();
}

/* Allocates room for all additions of a batch, so that taking over its result cannot fail. */
static bool reserve(struct wg *wg)
{
    size_t wanted = wg->entry_count + WG_BATCH_MAX;
    if (wg->entry_capacity >= wanted)
        return true;
    struct wg_entry *entries = realloc(wg->entries, wanted * sizeof(*entries));
    if (entries == NULL)
        return false;
    wg->entries = entries;
    wg->entry_capacity = wanted;
    return true;
}

static void emit(struct wg *wg, struct ppn_instant now, struct wg_update *update)
{
    if (wg->config.plain || !wg->has_members || wg->outstanding != WG_UPDATE_NONE)
        return;
    if (wg->device_known) {
        if (!reserve(wg)) {
            doubt(wg, now);
            return;
        }
        if (wg_diff(wg, now, update)) {
            update->batch = wg->in_flight.batch + 1;
            wg->in_flight = *update;
            wg->outstanding = WG_UPDATE_APPLY;
            return;
        }
        update->kind = WG_UPDATE_NONE;
        if (wg_diff_needs_read(wg, now))
            wg->observe_at = now;
    }
    if (ppn_due(wg->observe_at, now)) {
        update->kind = WG_UPDATE_OBSERVE;
        wg->outstanding = WG_UPDATE_OBSERVE;
    }
}

enum ppn_error wg_step(struct wg *wg, struct ppn_instant now, const struct wg_event *event,
                       struct wg_update *update)
{
    update->kind = WG_UPDATE_NONE;
    update->count = 0;
    enum ppn_error error = take(wg, now, event);
    if (error == PPN_OK)
        emit(wg, now, update);
    return error;
}

struct ppn_instant wg_deadline(const struct wg *wg)
{
    if (wg->config.plain || !wg->has_members || wg->outstanding != WG_UPDATE_NONE)
        return PPN_NEVER;
    return wg->observe_at;
}

bool wg_settled(const struct wg *wg)
{
    if (wg->config.plain)
        return true;
    /* With a known device and nothing outstanding, the last step found no difference. */
    return wg->has_members && wg->device_known &&
           (wg->outstanding == WG_UPDATE_NONE ||
            (wg->outstanding == WG_UPDATE_APPLY && wg->in_flight.changes[0].kind == WG_ROUTE &&
             wg->in_flight.log_version == wg->log_version));
}

enum ppn_error wg_peer_status(const struct wg *wg, struct ppn_instant now,
                              const struct ppn_node_id *node, struct wg_peer_status *status)
{
    const struct wg_peer *peer = peer_find(wg, node);
    memset(status, 0, sizeof(*status));
    if (peer == NULL)
        return PPN_ERROR_NOT_FOUND;
    const struct wg_entry *entry = wg_entry_find(wg, &peer->key);
    status->has_endpoint = peer->endpoint.port != 0;
    status->endpoint = peer->endpoint;
    status->good = peer->good;
    status->state = status->has_endpoint ? WG_PEER_IDLE : WG_PEER_NO_CANDIDATE;
    if (entry == NULL)
        return PPN_OK;
    const struct wg_observed *seen = &entry->seen;
    status->fresh = entry->seen_at.ns == now.ns;
    status->has_handshake = seen->has_handshake;
    status->handshake_age =
        ppn_ns(seen->handshake_age.ns + (seen->has_handshake ? now.ns - entry->seen_at.ns : 0));
    status->rx_bytes = seen->rx_bytes;
    status->tx_bytes = seen->tx_bytes;
    if (wg_path_good(entry, now))
        status->state = WG_PEER_CONNECTED;
    else if (seen->has_endpoint && wg_path_tried(entry))
        status->state = WG_PEER_CONNECTING;
    /* Only if the device was read just now: the peer may have answered since an older read. */
    status->spent = status->state == WG_PEER_CONNECTING && status->fresh && !peer->due &&
                    ppn_due(ppn_after(entry->tried_at, entry->dwell), now);
    return PPN_OK;
}
