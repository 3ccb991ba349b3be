// SPDX-License-Identifier: ISC
#include <string.h>

#include "lib/base/assert.h"
#include "wg/path_internal.h"

enum { STALE_MAX = 3, LEARN_GAP_MIN_MS = 2000 };

void path_outcome(struct path_candidate *candidate, bool answered)
{
    candidate->outcomes = candidate->outcomes << 1 | answered;
    if (candidate->outcome_count < 64)
        candidate->outcome_count++;
}

/* Learns how soon our NAT forgets a mapping. It forgot one during the last silence if the peer now
 * sees another port of the same address, or if the peer's own pings got no answer until we sent
 * again. From then on the time between two packets is half as long as that silence. */
static void learn(struct path *path, const struct path_candidate *candidate,
                  struct ppn_instant before, const struct path_event *event)
{
    struct ppn_duration gap = ppn_between(before, candidate->ping.sent_at);
    bool silent = ppn_before(path->sent_at, before) && candidate == path_current(path);
    bool moved = candidate->observed.port != 0 &&
                 candidate->observed.port != event->observed.port &&
                 memcmp(candidate->observed.address, event->observed.address, 16) == 0;
    bool forgot = candidate->misses == 0 && (moved || event->missed >= 2);
    if (!silent || !forgot || gap.ns < ppn_ms(LEARN_GAP_MIN_MS).ns ||
        gap.ns > ppn_ms(PATH_KEEPALIVE_MS).ns)
        return;
    path->keepalive = path_shorter(path->keepalive, ppn_ns(gap.ns / 2));
    if (path->keepalive.ns < ppn_ms(PATH_KEEPALIVE_MIN_MS).ns)
        path->keepalive = ppn_ms(PATH_KEEPALIVE_MIN_MS);
}

static void take_pong(struct path *path, struct path_candidate *candidate, struct ppn_instant now,
                      const struct path_event *event)
{
    struct ppn_duration rtt = ppn_between(candidate->ping.sent_at, now);
    struct ppn_instant before = candidate->heard_at;
    bool was = candidate->proven;
    if (was)
        learn(path, candidate, before, event);
    bool first = candidate->answered++ == 0;
    candidate->rtt = first ? rtt : ppn_ns(candidate->rtt.ns + (rtt.ns - candidate->rtt.ns) / 8);
    candidate->ping.waiting = false;
    candidate->ping.stale = 0;
    candidate->misses = 0;
    candidate->proven = true;
    candidate->proven_at = candidate->heard_at = now;
    candidate->observed = event->observed;
    path_outcome(candidate, true);
    if (candidate == path_current(path))
        path_clear_doubts(&path->quiet);
    candidate->ping.at = path_next_ping(path, candidate, now);
    if (!was && !candidate->mtu.request.waiting)
        candidate->mtu.request.at = ppn_earlier(candidate->mtu.request.at, now);
}

static void take_bound(struct path *path, struct path_candidate *candidate, struct ppn_instant now)
{
    bool was = candidate->bound;
    candidate->bind.waiting = false;
    candidate->bind.stale = 0;
    candidate->bind_misses = 0;
    candidate->bound = true;
    candidate->bind.at = ppn_after(now, path_shorter(ppn_ms(PATH_PING_SPARE_MS), path->keepalive));
    /* Earlier pings may have been lost because our NAT had no mapping. Now it has one. */
    if (!was || (!candidate->proven && !candidate->ping.waiting))
        candidate->ping.at = now;
}

static bool is_waiting_for(const struct path_request *request, uint64_t nonce)
{
    return request->waiting && request->nonce == nonce;
}

bool path_waits_for(const struct path *path, uint64_t nonce)
{
    for (size_t i = 0; i < path->candidate_count; i++) {
        const struct path_candidate *candidate = &path->candidates[i];
        if (is_waiting_for(&candidate->ping, nonce) || is_waiting_for(&candidate->bind, nonce) ||
            is_waiting_for(&candidate->mtu.request, nonce))
            return true;
    }
    return false;
}

void path_take_answer(struct path *path, struct ppn_instant now, const struct path_event *event)
{
    for (size_t i = 0; i < path->candidate_count; i++) {
        struct path_candidate *candidate = &path->candidates[i];
        if (event->kind == PATH_PONG && ppn_endpoint_equal(&candidate->endpoint, &event->from)) {
            if (is_waiting_for(&candidate->ping, event->nonce)) {
                take_pong(path, candidate, now, event);
                return;
            }
            if (is_waiting_for(&candidate->mtu.request, event->nonce)) {
                path_mtu_answered(&candidate->mtu, now);
                return;
            }
        }
        if (event->kind == PATH_PONG || !is_waiting_for(&candidate->bind, event->nonce))
            continue;
        bool known = candidate->endpoint.port != 0;
        if (!ppn_endpoint_equal(known ? &candidate->endpoint : &candidate->relay, &event->from))
            return;
        if (event->kind == PATH_MAILBOX_IS)
            path_mailbox(path, candidate, event->port, now);
        else if (known)
            take_bound(path, candidate, now);
        return;
    }
}

/* The relay or peer has seen a higher counter. The shell continues above it, and the request is
 * sent again. */
void path_take_stale(struct path *path, struct ppn_instant now, uint64_t nonce)
{
    for (size_t i = 0; i < path->candidate_count; i++) {
        struct path_candidate *candidate = &path->candidates[i];
        struct path_request *all[] = {&candidate->ping, &candidate->bind, &candidate->mtu.request};
        for (size_t k = 0; k < 3; k++) {
            if (!is_waiting_for(all[k], nonce) || all[k]->stale == STALE_MAX)
                continue;
            all[k]->stale++;
            all[k]->waiting = false;
            all[k]->at = now;
        }
    }
}

void path_take_too_big(struct path *path, struct ppn_instant now, uint64_t nonce)
{
    for (size_t i = 0; i < path->candidate_count; i++) {
        if (is_waiting_for(&path->candidates[i].mtu.request, nonce))
            path_mtu_failed(&path->candidates[i].mtu, now, true);
    }
}

uint16_t path_keepalive_s(const struct path *path, bool behind_nat)
{
    const struct path_candidate *candidate = path_current(path);
    if (!behind_nat || candidate == NULL || candidate->class == PATH_LAN ||
        candidate->class >= PATH_RELAY)
        return 0;
    return (uint16_t)(path->keepalive.ns / ppn_seconds(1).ns);
}

uint8_t path_missed(const struct path *path)
{
    const struct path_candidate *candidate = path_current(path);
    uint32_t missed = candidate == NULL ? 0 : candidate->misses;
    return (uint8_t)(missed < UINT8_MAX ? missed : UINT8_MAX);
}
