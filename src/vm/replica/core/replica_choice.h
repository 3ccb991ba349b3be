// SPDX-License-Identifier: ISC
#pragma once

/* Decides which member stores a VM's replica, and how often the replica is updated. Pure. */

#include "lib/model/vm.h"
#include "vm/replica/core/replica_source.h"

enum {
    REPLICA_EVERY_S = 30,
    REPLICA_EVERY_SLOW_S = 180,
    REPLICA_EVERY_BATTERY_S = 300,
    REPLICA_AVOID_S = 60, /* a member that refused is not asked again for this long */
    /* a substitute must be up for this long, because members return one by one */
    REPLICA_SPARE_S = 30
};

enum replica_fit {
    REPLICA_FORBIDDEN, /* the member must not have the VM's data */
    REPLICA_UNSUITED,  /* it keeps its replica only until a better member has one */
    REPLICA_KEEPS,     /* it may keep its replica, but accepts no new one now */
    REPLICA_FITS,
    /* the VM replicates synchronously, and this member is not known to be unfit */
    REPLICA_FITS_SYNC
};

struct replica_candidate {
    struct ppn_node_id node;
    enum replica_fit fit;
    bool alive;
};

/* Keeps the current target, or switches to another. The candidates are all other members, best
 * first. Call it every few seconds, and when they change. */
void replica_choose(struct replica_source *source, const struct replica_candidate *candidates,
                    uint32_t count, int64_t now_ms);
/* Whether this cause means that the target answers, but is unfit for synchronous replication. */
bool replica_is_unfit(enum ppn_cause cause);
/* Whether the target has been unfit for so long that sending the whole disk to another member is
 * worthwhile. Time spent in an initial replication or a reboot does not count, because a machine is
 * often slow just after those. Call it before replica_choose. */
bool replica_stays_unfit(struct replica_source *source, enum ppn_sync_state state,
                         enum ppn_cause cause, int64_t now_ms);
/* Replaces a target that is unfit for synchronous replication. A member can be measured only once
 * it is the target, which means sending it the whole disk. So each member is tried only once.
 * Returns false if the target stays. */
bool replica_choose_for_sync(struct replica_source *source,
                             const struct replica_candidate *candidates, uint32_t count,
                             int64_t now_ms);
/* Replaces a target that runs no VMs, so that a failover can be automatic. Pass only candidates
 * that could start the VM. The old target keeps its replica until the new one is complete. */
void replica_choose_for_failover(struct replica_source *source,
                                 const struct replica_candidate *candidates, uint32_t count,
                                 int64_t now_ms);

/* Whether the link counts as slow, after an increment of this size took this long. */
bool replica_link_is_slow(bool was_slow, uint64_t bytes, int64_t lasted_ms);
/* Returns the interval between rounds. `asked_s` is the VM's setting, or 0. `battery` is true if
 * either machine runs on battery. */
int64_t replica_every_ms(uint32_t asked_s, bool battery, bool slow);
/* Whether to begin a routine round (services/replica/routine.h). They begin at multiples of the interval, or
 * of REPLICA_EVERY_S if the interval is long. To get there, a round may come up to half an interval
 * early, but never late. */
bool replica_routine_is_due(const struct replica_source *source, int64_t now_ms);

/* Whether there is a complete replica that is not much older than its interval. */
bool replica_is_recent(const struct replica_source *source, int64_t now_ms);
/* Returns the replica's state as users see it. Even a recent replica is BEHIND if its updates have
 * stalled. */
enum ppn_replica_state replica_shown(const struct replica_source *source, int64_t now_ms);
