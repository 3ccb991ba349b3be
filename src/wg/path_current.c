// SPDX-License-Identifier: ISC

/* Says which candidate is in use, and how its traffic and round trip set the pace of the pings. */

#include "wg/path_internal.h"

/* A peer may name a relay's endpoint as its own, so two candidates can have the same one. A proven
 * one counts first, then the better class. */
const struct path_candidate *path_current(const struct path *path)
{
    const struct path_candidate *found = NULL;
    for (size_t i = 0; path->has_current && i < path->candidate_count; i++) {
        const struct path_candidate *candidate = &path->candidates[i];
        if (candidate->endpoint.port == 0 ||
            !ppn_endpoint_equal(&candidate->endpoint, &path->current))
            continue;
        if (found == NULL || candidate->proven > found->proven ||
            (candidate->proven == found->proven && candidate->class < found->class))
            found = candidate;
    }
    return found;
}

struct path_candidate *path_used(struct path *path)
{
    const struct path_candidate *used = path_current(path);
    return used == NULL ? NULL : &path->candidates[used - path->candidates];
}

bool path_needed(const struct path *path, struct ppn_instant now)
{
    const struct path_candidate *used = path_current(path);
    return used == NULL || !used->proven ||
           ppn_before(now, ppn_after(path->traffic_until, ppn_ms(PATH_NEEDED_MS)));
}

struct ppn_duration path_timeout(const struct path_candidate *candidate)
{
    if (candidate->answered == 0)
        return ppn_ms(PATH_TIMEOUT_MS);
    struct ppn_duration wait = ppn_ns(2 * candidate->rtt.ns + ppn_ms(PATH_TIMEOUT_ADD_MS).ns);
    if (wait.ns < ppn_ms(PATH_TIMEOUT_MIN_MS).ns)
        return ppn_ms(PATH_TIMEOUT_MIN_MS);
    return path_shorter(wait, ppn_ms(PATH_TIMEOUT_MAX_MS));
}

struct ppn_duration path_pace(const struct path *path, const struct path_candidate *candidate,
                              struct ppn_instant now)
{
    if (candidate != path_current(path))
        return ppn_ms(PATH_PING_SPARE_MS);
    if (ppn_before(now, path->traffic_until))
        return ppn_ms(path->unanswered                    ? PATH_PING_UNANSWERED_MS
                      : ppn_before(now, path->busy_until) ? PATH_PING_BUSY_MS
                                                          : PATH_PING_LIGHT_MS);
    return path_shorter(ppn_ms(PATH_PING_IDLE_MS), path->keepalive);
}
