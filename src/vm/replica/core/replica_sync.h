// SPDX-License-Identifier: ISC
#pragma once

/* SYNCHRONOUS REPLICATION
 *
 * The rounds of replica.h continue, and the target also stores a write log
 * (vm/write_log/core/write_log.h). The log sender, a program that runs alongside the VM's QEMU,
 * sends each write to that log. A flush returns when the target has synced the writes before it.
 * Each round puts a checkpoint into the log. A takeover replays the log from the checkpoint of the
 * replica's point.
 *
 *   OFF --> PROBING --> CATCHING_UP --> IN_SYNC --> RETIRING --> OFF
 *           measures    the log runs;   a lease     the log runs until no lease names it
 *           the pair    one round       may name it
 *
 * If the log breaks, every state leads to OFF. The next log begins after a pause that grows with
 * each failure.
 *
 * INVARIANTS
 *   1. While a log is live, no flush returns before the target has synced all earlier writes.
 *   2. A log is replayed only if it has no gap between the checkpoint's `from` and the checkpoint.
 *      Replaying less would put older writes over newer ones.
 *   3. While a log is live, an increment is offered only after its checkpoint is synced. If the log
 *      ends first, the increment is abandoned, since the log may have later writes.
 *   4. A new log replaces the old one only when the replica has a point from after the old one's end.
 *   5. A lease names a log only if the replica is in sync, and the log sender has confirmed
 *      `leased` while the log was live. `leased` stays set until no lease names the log.
 *   6. So if both voters still have that lease, the replica has every write that was flushed. Only
 *      then does a takeover report that nothing was lost. Otherwise it reports the last time up to
 *      which it certainly has all writes.
 *   7. A round without a log never confirms a point that has a checkpoint. The point may contain a
 *      write that is not in the ended log, and a replay would then undo that write.
 *
 * WHAT CAN FAIL
 *   the source dies, or both lose power    The target has every flushed write.
 *   the target is cut off or hangs         Flushes wait for the timeout, and for one voter to end
 *                                          the lease. Then the guest continues, protected only by
 *                                          rounds.
 *   ... and the witness too                Flushes wait until one of them answers, or for `ppn
 *                                          thaw`.
 *   the log or the target's disk is full   As for a target that hangs, but without the timeout.
 *   the target is slow, or flaps           The pause doubles, and a probe runs before each log.
 *   either daemon restarts                 The log ends, and another begins.
 *   the log sender dies                    Writes wait. The lease is ended before the log sender is
 *                                          replaced.
 *   a move, resize, update or new target   The state becomes RETIRING, so the guest does not
 *                                          wait.
 *
 * This code is pure. It is the source's side; the target makes no decisions. Times are as in
 * replica.h. */

#include "vm/replica/core/replica.h"
#include "vm/write_log/core/write_log.h"

enum {
    REPLICA_SYNC_PAUSE_S = 5, /* the pause after the first failure; it doubles each time */
    REPLICA_SYNC_PAUSE_MAX_S = 1800,
    REPLICA_SYNC_STEADY_S = 1800, /* a log that lasts this long resets the count of failures */
    REPLICA_SYNC_TRIM_BYTES = 256 * 1024 * 1024 /* a longer log triggers a round, which trims it */
};

enum replica_sync_state {
    REPLICA_SYNC_OFF,
    REPLICA_SYNC_PROBING,
    REPLICA_SYNC_CATCHING_UP,
    REPLICA_SYNC_IN_SYNC,
    REPLICA_SYNC_RETIRING
};

enum replica_sync_lease {
    REPLICA_SYNC_NO_LEASE,
    REPLICA_SYNC_LEASE_WANTED, /* voters are available for a lease */
    /* a lease that binds this node names a log, or the VM has been taken over */
    REPLICA_SYNC_LEASED
};

enum replica_sync_fit {
    REPLICA_SYNC_FIT,
    REPLICA_SYNC_TOO_FAR,
    REPLICA_SYNC_SLOW_DISK,
    REPLICA_SYNC_SLOW_LINK
};

struct replica_sync_facts {
    bool wanted; /* the VM runs, should be in sync, and no other work prevents that */
    /* the member that has a complete replica and can store a log, or zero */
    struct ppn_node_id target;
    bool attached, unknown; /* these three fields are as in struct vm_write_log_view */
    struct write_log_status log_sender;
    enum replica_sync_lease lease;
    bool resting; /* no round is under way */
};

struct replica_sync_updates {
    bool order;      /* send `order` to the log sender */
    bool begins;     /* ... together with the probe's tunnel */
    bool broke;      /* a log that was wanted has ended; see `end` */
    bool probe;      /* open and measure a tunnel for a new log; then call replica_sync_probed */
    bool close;      /* close the tunnel, and forget its probe */
    bool update_now; /* begin a round */
    bool offer;      /* the increment that waited for its checkpoint may go to the target */
    bool abandon;    /* ... or must be abandoned */
};

/* The current round, from the moment before its point is taken. */
struct replica_sync_round {
    bool begun;
    bool waits;         /* the round is waiting for its checkpoint */
    uint64_t log, from; /* the log that was live then, or 0; and the position in it */
};

struct replica_sync {
    enum replica_sync_state state;
    struct ppn_node_id target;
    struct write_log_order order;
    bool dirty;  /* `order` has changed since it was sent */
    bool probed; /* the probe has ended, with `next_log` */
    uint64_t next_log;
    uint64_t leased_serial; /* the serial of the order that last changed `leased` */
    uint64_t offered;       /* the log that a lease may name, or 0 */
    struct replica_sync_round round;
    struct replica_point logged; /* the last point that may have a checkpoint, or zeros */
    bool knows_logged;           /* false until this daemon's first round */
    bool superseded;             /* the replica's point is later than the end of the last log */

    uint32_t failures;      /* the failures since a log last lasted REPLICA_SYNC_STEADY_S */
    bool failed;            /* a log or a probe has failed since the replica was last in sync */
    enum write_log_end end; /* why the last log broke */
    int64_t began_ms, pause_until_ms;
};

void replica_sync_init(struct replica_sync *sync, uint32_t timeout_ms, int64_t now_ms);
/* Call it once a second, when the facts change, and after every other function here. */
struct replica_sync_updates replica_sync_step(struct replica_sync *sync,
                                              const struct replica_sync_facts *facts,
                                              int64_t now_ms);
/* Reports the result of a probe. `log` is the random id of the new log, or 0 if the probe failed or
 * the two machines are unfit. In any state but PROBING, the probe was requested by a user, perhaps
 * after fixing the cause, so a good result ends the pause. */
void replica_sync_probed(struct replica_sync *sync, uint64_t log, int64_t now_ms);
/* Returns the worst measurements at which two machines are still fit for synchronous
 * replication. */
struct write_log_cost replica_sync_limits(uint32_t timeout_ms);
enum replica_sync_fit replica_sync_fit(const struct write_log_cost *cost, uint32_t timeout_ms);

/* Call it before a point is taken. Returns false if it is unclear whether a log is live; try again
 * soon in that case. */
bool replica_sync_taking(struct replica_sync *sync, const struct replica_sync_facts *facts);
/* Call it after replica_sync_taking. Returns true if a new point must be taken even if nothing has
 * changed since the target's point `base`. */
bool replica_sync_needs_new_point(struct replica_sync *sync, const struct replica_point *base);
/* Whether a log may have a checkpoint for this point (invariant 7). */
bool replica_sync_may_be_logged(const struct replica_sync *sync, const struct replica_point *point);
/* Call it once the point is taken, even if it is the same as before. A later step sets `offer` or
 * `abandon`, unless replica_sync_cancel is called first. */
void replica_sync_taken(struct replica_sync *sync, const struct replica_point *point);
void replica_sync_cancel(struct replica_sync *sync);
/* Reports that the target has a complete replica at the point that was offered last. */
void replica_sync_confirmed(struct replica_sync *sync);
