// SPDX-License-Identifier: ISC
#include <string.h>

#include "lib/base/assert.h"
#include "lib/model/endpoint.h"
#include "wg/wg_internal.h"

/* The next free change of the batch, or NULL when it is full. */
static struct wg_change *next_change(struct wg_update *update, enum wg_change_kind kind,
                                     const struct wg_key *key)
{
    if (update->count == WG_BATCH_MAX)
        return NULL;
    struct wg_change *change = &update->changes[update->count++];
    *change = (struct wg_change){.kind = kind, .key = *key};
    return change;
}

/* Like next_change, with the peer's AllowedIPs. */
static struct wg_change *allowing_change(const struct wg *wg, struct wg_update *update,
                                         enum wg_change_kind kind, const struct wg_peer *peer)
{
    uint32_t count = peer->allowed.single_count;
    if (update->single_count + count > WG_SINGLES_MAX)
        return NULL;
    struct wg_change *change = next_change(update, kind, &peer->key);
    if (change == NULL)
        return NULL;
    change->allowed = peer->allowed;
    change->single_first = update->single_count;
    for (uint32_t i = 0; i < count; i++)
        memcpy(update->singles[update->single_count++], wg->singles[peer->single_first + i].address,
               16);
    return change;
}

static bool gets_endpoint(const struct wg_entry *entry, const struct wg_peer *peer)
{
    return peer->endpoint.port != 0 &&
           (!entry->seen.has_endpoint ||
            (peer->due && !ppn_endpoint_equal(&entry->seen.endpoint, &peer->endpoint)));
}

/* Whether to remove a peer and add it again. A packet to a wrong endpoint, or without one, counts
 * as a handshake attempt, and WireGuard makes the next one 5 s later (REKEY_TIMEOUT). A new peer
 * makes one at once. This is done only for peers without a session. */
static bool must_add_again(const struct wg_entry *entry, const struct wg_peer *peer,
                           struct ppn_instant now)
{
    return peer->add_again || (gets_endpoint(entry, peer) && !wg_session_alive(entry, now) &&
                               (peer->proven || !entry->seen.has_endpoint));
}

bool wg_diff_needs_read(const struct wg *wg, struct ppn_instant now)
{
    for (size_t i = 0; i < wg->entry_count; i++) {
        const struct wg_peer *peer = wg_peer_by_key(wg, &wg->entries[i].seen.key);
        if (peer != NULL && must_add_again(&wg->entries[i], peer, now))
            return true;
    }
    return false;
}

/* False: the batch is full and more removals are left. */
static bool removals(const struct wg *wg, struct ppn_instant now, struct wg_update *update)
{
    for (size_t i = 0; i < wg->entry_count; i++) {
        const struct wg_entry *entry = &wg->entries[i];
        const struct wg_key *key = &entry->seen.key;
        const struct wg_peer *peer = wg_peer_by_key(wg, key);
        /* Since an older read the peer may have started a session. A removal would end it. */
        bool fresh = entry->seen_at.ns == now.ns;
        if ((peer == NULL || (fresh && must_add_again(entry, peer, now))) &&
            next_change(update, WG_REMOVE, key) == NULL)
            return false;
    }
    return true;
}

/* A new peer with an endpoint gets keepalives, so that WireGuard starts the handshake now and not
 * with the first packet. The next batch turns them off if they are not needed. */
static bool additions(const struct wg *wg, struct wg_update *update)
{
    for (size_t i = 0; i < wg->peer_count; i++) {
        const struct wg_peer *peer = &wg->peers[i];
        if (wg_entry_find(wg, &peer->key) != NULL)
            continue;
        struct wg_change *change = allowing_change(wg, update, WG_ADD, peer);
        if (change == NULL)
            return false;
        change->has_endpoint = peer->endpoint.port != 0;
        change->endpoint = peer->endpoint;
        change->keepalive_s = change->has_endpoint ? WG_KEEPALIVE_S : peer->keepalive_s;
    }
    return true;
}

static bool allows(const struct wg_allowed *allowed, const struct wg_prefix *prefix)
{
    for (uint32_t i = 0; i < allowed->count; i++) {
        if (allowed->list[i].bits == prefix->bits &&
            memcmp(allowed->list[i].address, prefix->address, sizeof(prefix->address)) == 0)
            return true;
    }
    return false;
}

bool wg_allowed_equal(const struct wg_allowed *a, const struct wg_allowed *b)
{
    if (a->count != b->count || a->count > WG_ALLOWED_MAX || a->single_count != b->single_count ||
        a->singles != b->singles)
        return false;
    for (uint32_t i = 0; i < a->count; i++) {
        if (!allows(b, &a->list[i]))
            return false;
    }
    return true;
}

static void corrections(const struct wg *wg, struct ppn_instant now, struct wg_update *update)
{
    for (size_t i = 0; i < wg->entry_count; i++) {
        const struct wg_entry *entry = &wg->entries[i];
        const struct wg_peer *peer = wg_peer_by_key(wg, &entry->seen.key);
        if (peer == NULL || must_add_again(entry, peer, now) ||
            wg_allowed_equal(&entry->seen.allowed, &peer->allowed))
            continue;
        if (allowing_change(wg, update, WG_ALLOWED, peer) == NULL)
            return;
    }
    for (size_t i = 0; i < wg->entry_count; i++) {
        const struct wg_entry *entry = &wg->entries[i];
        const struct wg_peer *peer = wg_peer_by_key(wg, &entry->seen.key);
        /* This batch may remove the peer. A change would create it again. */
        if (peer == NULL || must_add_again(entry, peer, now))
            continue;
        bool moves = gets_endpoint(entry, peer);
        if (!moves && entry->seen.keepalive_s == peer->keepalive_s)
            continue;
        struct wg_change *change = next_change(update, WG_ENDPOINT, &peer->key);
        if (change == NULL)
            return;
        change->has_endpoint = moves;
        change->endpoint = peer->endpoint;
        change->keepalive_s = peer->keepalive_s;
    }
}

static uint16_t route_mtu(uint16_t mtu)
{
    return mtu == 0 ? WG_MTU : mtu;
}

/* Routes are changed after the peers, by another tool. */
static void routes(const struct wg *wg, struct wg_update *update)
{
    for (size_t i = 0; i < wg->peer_count; i++) {
        const struct wg_peer *peer = &wg->peers[i];
        if (route_mtu(peer->mtu) == route_mtu(peer->route_mtu))
            continue;
        struct wg_change *change = allowing_change(wg, update, WG_ROUTE, peer);
        if (change == NULL)
            return;
        change->mtu = route_mtu(peer->mtu);
    }
}

bool wg_diff(const struct wg *wg, struct ppn_instant now, struct wg_update *update)
{
    PPN_ASSERT(wg->device_known && wg->has_members);
    memset(update, 0, sizeof(*update));
    update->kind = WG_UPDATE_APPLY;
    update->log_version = wg->log_version;
    if (removals(wg, now, update) && additions(wg, update))
        corrections(wg, now, update);
    if (update->count == 0)
        routes(wg, update);
    return update->count > 0;
}

static void remove_entry(struct wg *wg, const struct wg_key *key)
{
    struct wg_entry *entry = wg_entry_find(wg, key);
    struct wg_peer *peer = wg_peer_by_key(wg, key);
    PPN_ASSERT(entry != NULL);
    if (peer != NULL)
        peer->add_again = false;
    size_t index = (size_t)(entry - wg->entries);
    memmove(entry, entry + 1, (wg->entry_count - index - 1) * sizeof(*entry));
    wg->entry_count--;
}

static struct wg_entry *add_entry(struct wg *wg, struct ppn_instant now,
                                  const struct wg_change *change)
{
    PPN_ASSERT(wg->entry_count < wg->entry_capacity);
    size_t index = 0;
    while (index < wg->entry_count &&
           memcmp(wg->entries[index].seen.key.bytes, change->key.bytes, WG_KEY_SIZE) < 0)
        index++;
    struct wg_entry *entry = &wg->entries[index];
    memmove(entry + 1, entry, (wg->entry_count - index) * sizeof(*entry));
    wg->entry_count++;
    *entry = (struct wg_entry){.seen_at = now, .heard_at = now, .unwell_at = now};
    entry->seen.key = change->key;
    return entry;
}

static void change_entry(struct wg *wg, struct ppn_instant now, const struct wg_change *change)
{
    struct wg_entry *entry =
        change->kind == WG_ADD ? add_entry(wg, now, change) : wg_entry_find(wg, &change->key);
    PPN_ASSERT(entry != NULL);
    if (change->kind == WG_ADD || change->kind == WG_ALLOWED)
        entry->seen.allowed = change->allowed;
    if (change->kind == WG_ALLOWED)
        return;
    entry->seen.keepalive_s = change->keepalive_s;
    if (!change->has_endpoint)
        return;
    entry->seen.has_endpoint = true;
    entry->seen.endpoint = change->endpoint;
    wg_entry_tried(wg, entry, now);
    struct wg_peer *peer = wg_peer_by_key(wg, &change->key);
    if (peer != NULL && ppn_endpoint_equal(&peer->endpoint, &change->endpoint))
        peer->due = false;
}

static void change_route(struct wg *wg, const struct wg_change *change)
{
    struct wg_peer *peer = wg_peer_by_key(wg, &change->key);
    if (peer != NULL)
        peer->route_mtu = change->mtu;
}

void wg_diff_applied(struct wg *wg, struct ppn_instant now, const struct wg_update *update)
{
    for (size_t i = 0; i < update->count; i++) {
        if (update->changes[i].kind == WG_REMOVE)
            remove_entry(wg, &update->changes[i].key);
        else if (update->changes[i].kind == WG_ROUTE)
            change_route(wg, &update->changes[i]);
        else
            change_entry(wg, now, &update->changes[i]);
    }
}
