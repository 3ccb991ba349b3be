// SPDX-License-Identifier: ISC

/* Decides when a proven path needs its next ping.
 *
 * On a quiet path, other packets show that it works, and keep the NAT mappings of both sides open:
 *
 *  - An answered gossip PING has travelled in both directions. It counts like a PONG.
 *  - A request from the peer, which this node answers, shows only one direction. But the peer
 *    repeats its request if the answer is lost, so requests count until one is repeated.
 *
 * Invariants:
 *  - The path is never silent for longer than path_pace, or than the NAT's keepalive interval.
 *  - A gossip PING without an answer is followed by a ping after about one round trip.
 *  - Only a PONG proves a path. It comes at least every PATH_QUIET_PING_MS, for the round-trip time.
 *  - BINDs and the pings on spare paths keep their own NAT mappings open. So only a spare path
 *    through a relay gets fewer pings, and only if no NAT is known. It is still pinged as soon as
 *    the path in use misses an answer.
 *
 * Nothing here needs the peer's help, so the peer may ping at any rate. */

#include "wg/path_internal.h"

enum {
    /* The share of path_pace from an answer to the next ping. Two sides that ping independently find
     * a broken path sooner than two that take turns, and the shorter wait makes up for that. */
    AFTER_ANSWER_PERCENT = 88,
    JITTER_PERCENT = 3, /* without it, two sides whose pings cross once would keep crossing */
    /* The same from the peer's request. It is less, so that the two sides take turns. */
    AFTER_REQUEST_PERCENT = 77,
    /* Idle members compare their logs in bursts below this, and the path stays quiet. */
    BURST_BYTES = 6000,
    REPEAT_SLACK_MS = 250, /* a repeated request comes within its timeout and this */
    ACK_SLACK_MS = 50      /* a gossip ACK comes within two round trips and this */
};

static_assert(PATH_PING_IDLE_MS * (AFTER_ANSWER_PERCENT - AFTER_REQUEST_PERCENT) / 100 >
                  2 * PATH_TIMEOUT_MIN_MS,
              "if our NAT has closed, the peer has missed two pings by the time of our next one");

static struct ppn_instant after_share(struct ppn_instant from, struct ppn_duration pace,
                                      int percent)
{
    return ppn_after(from, ppn_ns(pace.ns / 100 * percent));
}

static struct ppn_instant later(struct ppn_instant a, struct ppn_instant b)
{
    return ppn_before(a, b) ? b : a;
}

bool path_is_quiet(const struct path *path, struct ppn_instant now)
{
    const struct path_candidate *used = path_current(path);
    return used != nullptr && used->proven && ppn_due(path->quiet.from, now) &&
           ppn_due(path->busy_until, now);
}

static struct ppn_instant next_quiet_ping(const struct path *path,
                                          const struct path_candidate *used,
                                          struct ppn_duration pace)
{
    const struct path_quiet *quiet = &path->quiet;
    int percent = AFTER_ANSWER_PERCENT + (int)(used->ping.nonce % JITTER_PERCENT);
    struct ppn_instant at = after_share(later(used->proven_at, quiet->answered_at), pace, percent);
    if (!quiet->repeated)
        at = later(at, after_share(quiet->requested_at, pace, AFTER_REQUEST_PERCENT));

    at = later(ppn_earlier(at, quiet->overdue_at),
               ppn_after(used->proven_at, ppn_ms(PATH_PING_UNANSWERED_MS)));
    return ppn_earlier(at, ppn_after(used->proven_at, ppn_ms(PATH_QUIET_PING_MS)));
}

struct ppn_instant path_next_ping(const struct path *path, const struct path_candidate *candidate,
                                  struct ppn_instant now)
{
    struct ppn_duration pace = path_pace(path, candidate, now);
    if (!path_is_quiet(path, now))
        return ppn_after(candidate->proven_at, pace);

    const struct path_candidate *used = path_current(path);
    if (candidate == used)
        return next_quiet_ping(path, used, path_shorter(pace, path->keepalive));

    bool has_nat = path->behind_nat || used->class > PATH_PUBLIC;
    if (!has_nat && path_mailbox_class(candidate->class) && candidate->bound &&
        path_needed(path, now))
        pace = ppn_ms(PATH_QUIET_CHECK_MS);
    return ppn_after(candidate->proven_at, pace);
}

void path_advance_pings(struct path *path, struct ppn_instant now)
{
    for (size_t i = 0; i < path->candidate_count; i++) {
        struct path_candidate *candidate = &path->candidates[i];
        if (candidate->proven && !candidate->ping.waiting)
            candidate->ping.at =
                ppn_earlier(candidate->ping.at, path_next_ping(path, candidate, now));
    }
}

void path_end_quiet(struct path *path, struct ppn_instant now)
{
    path->quiet = (struct path_quiet){.from = ppn_after(now, ppn_ms(PATH_QUIET_AFTER_MS)),
                                      .overdue_at = PPN_NEVER};
}

/* Makes up for an MTU check that was skipped while the path was quiet. */
static void advance_mtu_check(struct path_mtu *mtu)
{
    if (mtu->settled && !mtu->request.waiting)
        mtu->request.at = ppn_earlier(mtu->request.at,
                                      ppn_after(mtu->request.sent_at, ppn_ms(PATH_MTU_CHECK_MS)));
}

void path_take_bytes(struct path *path, struct ppn_instant now, uint64_t sent, uint64_t received)
{
    /* A large packet without an answer may have exceeded the MTU. Idle members send each other
     * about the same amount, so their exchanges cause no check. */
    if (path_is_quiet(path, now) && sent >= received + PATH_MTU_MIN) {
        path->quiet.doubts_mtu = true;
        advance_mtu_check(&path_used(path)->mtu);
    }

    uint64_t bytes = sent + received;
    int64_t since_ms = ppn_to_ms(ppn_between(path->looked_at, now));
    bool fast = bytes * 1000 > (uint64_t)since_ms * PATH_BUSY_BYTES_S;
    path->quiet.burst_bytes = fast ? path->quiet.burst_bytes + bytes : 0;
    if (!fast)
        return;

    if (path_is_quiet(path, now)) {
        if (path->quiet.burst_bytes <= BURST_BYTES)
            return;
        advance_mtu_check(&path_used(path)->mtu);
    }
    path->busy_until = ppn_after(now, ppn_ms(PATH_TRAFFIC_MS));
}

void path_clear_doubts(struct path_quiet *quiet)
{
    quiet->repeated = false;
    quiet->overdue_at = PPN_NEVER;
}

void path_take_gossip(struct path *path, struct ppn_instant now, enum path_gossip gossip)
{
    if (!path_is_quiet(path, now))
        return;

    struct path_quiet *quiet = &path->quiet;
    struct path_candidate *used = path_used(path);
    switch (gossip) {
    case PATH_GOSSIP_PING_SENT:
        quiet->overdue_at = ppn_earlier(
            quiet->overdue_at, ppn_after(now, ppn_ns(2 * used->rtt.ns + ppn_ms(ACK_SLACK_MS).ns)));
        break;
    case PATH_GOSSIP_PING_RECEIVED:
        quiet->repeated |= ppn_between(quiet->requested_at, now).ns <
                           path_timeout(used).ns + ppn_ms(REPEAT_SLACK_MS).ns;
        quiet->requested_at = now;
        break;
    case PATH_GOSSIP_ACK_RECEIVED:
        quiet->answered_at = now;
        path_clear_doubts(quiet);
        break;
    }

    /* The ping that is under way decides, and learns from the silence before it. */
    if (used->ping.waiting)
        return;
    if (gossip != PATH_GOSSIP_PING_SENT)
        used->heard_at = now;
    used->ping.at = path_next_ping(path, used, now);
}
