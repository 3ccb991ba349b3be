// SPDX-License-Identifier: ISC
#include "vm/replica/core/replica_timeline.h"

#include <string.h>

#include "lib/base/number.h"

struct replica_generation replica_timeline_newest(const struct replica_timeline *timeline)
{
    return timeline->count > 0 ? timeline->ends[timeline->count - 1]
                               : (struct replica_generation){0};
}

bool replica_timeline_equal(const struct replica_timeline *a, const struct replica_timeline *b)
{
    return a->epoch == b->epoch && a->moves == b->moves && a->forgotten == b->forgotten &&
           a->count == b->count && memcmp(a->ends, b->ends, a->count * sizeof(a->ends[0])) == 0;
}

static void forget_oldest_branch(struct replica_timeline *timeline)
{
    timeline->forgotten = timeline->ends[0].number;
    timeline->count--;
    memmove(&timeline->ends[0], &timeline->ends[1], timeline->count * sizeof(timeline->ends[0]));
}

void replica_timeline_advance(struct replica_timeline *timeline, uint64_t branch)
{
    struct replica_generation newest = replica_timeline_newest(timeline);
    if (timeline->count == 0 || newest.branch != branch) {
        if (timeline->count == REPLICA_BRANCHES_MAX)
            forget_oldest_branch(timeline);
        timeline->count++;
    }

    timeline->ends[timeline->count - 1] =
        (struct replica_generation){branch, ppn_min(newest.number + 1, INT64_MAX)};
}

struct replica_timeline replica_timeline_moved(struct replica_timeline timeline)
{
    timeline.epoch++;
    timeline.moves++;
    return timeline;
}

bool replica_timeline_can_continue(const struct replica_timeline *timeline)
{
    uint64_t newest = replica_timeline_newest(timeline).number;
    return timeline->forgotten <= newest && newest <= INT64_MAX / 2;
}

bool replica_is_ahead(const struct replica_timeline *timeline, uint64_t epoch,
                      struct replica_generation generation)
{
    bool covered = epoch <= timeline->epoch && timeline->epoch - epoch <= timeline->moves;
    if (!covered || generation.number <= timeline->forgotten)
        return false;

    for (uint32_t i = 0; i < timeline->count; i++)
        if (timeline->ends[i].branch == generation.branch)
            return generation.number > timeline->ends[i].number;
    return true;
}

bool replica_timeline_is_due(struct replica_timeline_pace *pace,
                             const struct replica_timeline_round *round, int64_t now_ms)
{
    int64_t waited_ms = now_ms - pace->advanced_ms;
    pace->changed |= round->has_data;

    return pace->changed &&
           (round->urgent || !pace->advanced || waited_ms >= (int64_t)REPLICA_TIMELINE_S * 1000 ||
            waited_ms >= REPLICA_TIMELINE_ROUNDS * round->every_ms);
}

void replica_timeline_stored(struct replica_timeline_pace *pace, int64_t now_ms)
{
    *pace = (struct replica_timeline_pace){.advanced = true, .advanced_ms = now_ms};
}
