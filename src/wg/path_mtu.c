// SPDX-License-Identifier: ISC

/* Finds the MTU of each path with large PINGs (DPLPMTUD, RFC 8899).
 *
 * The largest size is tried first, because most paths allow it. When it is lost, the MTU is
 * PATH_MTU_MIN until a binary search has found the real one.
 *
 * A size counts as lost after PROBES large PINGs without an answer, if a small PING was answered
 * after each of them. So a dead path or a few lost packets do not lower the MTU. Heavy loss can
 * lower it; a larger size is then tried again soon. */

#include "lib/base/assert.h"
#include "wg/path_internal.h"

/* The sizes are multiples of 16, because wireguard-go pads packets to these. The last one is the
 * MTU of the interface. */
enum { STEPS = 10, STEP = 16, PROBES = 3, PROBES_LOWEST = 6 };

_Static_assert(PATH_MTU_MIN + (STEPS - 2) * STEP < PATH_MTU_MAX, "the last step is the largest");

static uint16_t mtu_of(int step)
{
    PPN_ASSERT(step >= 0 && step < STEPS);
    return step == STEPS - 1 ? PATH_MTU_MAX : (uint16_t)(PATH_MTU_MIN + step * STEP);
}

void path_mtu_init(struct path_mtu *mtu)
{
    *mtu = (struct path_mtu){.low = -1, .high = STEPS, .trying = STEPS - 1};
    mtu->raise_at = PPN_NEVER;
}

/* Chooses the next size to try. The search is settled when none is left. */
static void next_step(struct path_mtu *mtu, struct ppn_instant now)
{
    mtu->misses = 0;
    mtu->request.at = now;
    mtu->settled = mtu->high - mtu->low <= 1;
    if (mtu->settled) {
        mtu->trying = mtu->low;
        mtu->request.at = ppn_after(now, ppn_ms(PATH_MTU_CHECK_MS));
        int64_t raise_ms = (int64_t)PATH_MTU_RAISE_FIRST_MS << mtu->raises;
        if (raise_ms < PATH_MTU_RAISE_MS)
            mtu->raises++;
        else
            raise_ms = PATH_MTU_RAISE_MS;
        mtu->raise_at = mtu->high == STEPS ? PPN_NEVER : ppn_after(now, ppn_ms(raise_ms));
        return;
    }
    mtu->trying = (int8_t)(mtu->high == STEPS ? STEPS - 1 : (mtu->low + mtu->high) / 2);
    if (mtu->trying <= mtu->low)
        mtu->trying = (int8_t)(mtu->low + 1);
    PPN_ASSERT(mtu->trying > mtu->low && mtu->trying < mtu->high);
}

void path_mtu_answered(struct path_mtu *mtu, struct ppn_instant now)
{
    mtu->request.waiting = false;
    if (mtu->settled && mtu->low >= 0) {
        mtu->misses = 0;
        mtu->request.at = ppn_after(now, ppn_ms(PATH_MTU_CHECK_MS));
        return;
    }
    if (mtu->settled)
        mtu->high = STEPS;
    mtu->low = mtu->trying < 0 ? 0 : mtu->trying;
    next_step(mtu, now);
}

void path_mtu_failed(struct path_mtu *mtu, struct ppn_instant now, bool certain)
{
    mtu->request.waiting = false;
    mtu->request.at = now;
    if (!certain && ++mtu->misses < (mtu->trying <= 0 ? PROBES_LOWEST : PROBES))
        return;
    if (mtu->settled) {
        if (mtu->low < 0) {
            mtu->misses = 0;
            mtu->request.at = ppn_after(now, ppn_ms(PATH_MTU_CHECK_MS));
            return;
        }
        /* This size arrived earlier, so the path has changed: search again. */
        mtu->settled = false;
        mtu->low = -1;
    }
    mtu->high = mtu->trying;
    next_step(mtu, now);
}

/* Gossip fits into PATH_MTU_MIN, so the MTU of a quiet path is checked rarely. */
static bool is_check_needed(const struct path *path, const struct path_mtu *mtu,
                            struct ppn_instant now)
{
    return ppn_before(now, path->traffic_until) &&
           (!path_is_quiet(path, now) || path->quiet.doubts_mtu || mtu->low < 0 ||
            mtu->misses > 0 ||
            ppn_due(ppn_after(mtu->request.sent_at, ppn_ms(PATH_QUIET_CHECK_MS)), now));
}

void path_mtu_run(struct path *path, struct path_candidate *candidate, struct ppn_instant now,
                  struct path_updates *updates)
{
    struct path_mtu *mtu = &candidate->mtu;
    if (path_request_missed(&mtu->request, now)) {
        if (candidate->proven && ppn_before(mtu->request.sent_at, candidate->proven_at)) {
            path_mtu_failed(mtu, now, false);
        } else {
            mtu->request.waiting = false;
            mtu->request.at = now;
        }
    }
    if (mtu->request.waiting || !candidate->proven)
        return;
    if (mtu->settled && ppn_due(mtu->raise_at, now)) {
        mtu->settled = false;
        mtu->high = STEPS;
        next_step(mtu, now);
    }
    if (!ppn_due(mtu->request.at, now) || (mtu->settled && candidate != path_current(path)))
        return;
    if (mtu->settled && !is_check_needed(path, mtu, now)) {
        mtu->request.at = ppn_after(now, ppn_ms(PATH_MTU_CHECK_MS));
        return;
    }
    const struct path_update ping = {
        .kind = PATH_SEND_PING,
        .to = candidate->endpoint,
        .size = (uint16_t)(mtu_of(mtu->trying < 0 ? 0 : mtu->trying) + PATH_MTU_HEADER)};
    if (candidate == path_current(path))
        path->quiet.doubts_mtu = false;
    if (!candidate->ping.waiting)
        candidate->ping.at = now;
    path_request_sent(path, &mtu->request, candidate, now);
    path_emit(updates, &ping);
    updates->list[updates->count - 1].nonce = mtu->request.nonce;
}

/* The MTU of the path in use is checked again and again. On other paths only a larger size is tried
 * from time to time. */
struct ppn_instant path_mtu_deadline(const struct path *path,
                                     const struct path_candidate *candidate)
{
    const struct path_mtu *mtu = &candidate->mtu;
    if (mtu->request.waiting || (candidate->proven && !mtu->settled))
        return mtu->request.at;
    if (!candidate->proven)
        return PPN_NEVER;
    return candidate == path_current(path) ? ppn_earlier(mtu->request.at, mtu->raise_at)
                                           : mtu->raise_at;
}

uint16_t path_candidate_mtu(const struct path_candidate *candidate)
{
    const struct path_mtu *mtu = &candidate->mtu;
    if (mtu->low >= 0)
        return mtu_of(mtu->low);
    return mtu->settled ? 1 : 0;
}

/* A new path counts as having the largest MTU until a PING of that size is lost. */
uint16_t path_mtu(const struct path *path)
{
    const struct path_candidate *candidate = path_current(path);
    if (candidate == NULL || (candidate->mtu.low < 0 && candidate->mtu.high == STEPS))
        return PATH_MTU_MAX;
    return candidate->mtu.low >= 0 ? mtu_of(candidate->mtu.low) : PATH_MTU_MIN;
}
