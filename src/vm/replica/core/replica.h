// SPDX-License-Identifier: ISC
#pragma once

/* THE REPLICA OF A VM ON A SECOND MACHINE
 *
 * The source is the node that has the VM, and the target is the node that stores its replica. A
 * point names one past state of the disk, and an increment has the changes from one point to
 * another. A round sends one increment. The source repeats its last message until it is answered.
 * The target answers each message with its state, and each new round with a new ticket, which the
 * source's further orders must carry. One round:
 *
 *   source                                    target
 *   ASKING    -- ASK ---------------------->  checks owner, epoch and free space
 *             <- STATE: point, new ticket --
 *   TAKING    collects the changes since that point
 *     if the source has no bitmap for that point:
 *     HASHING   -- CHECKSUMS --------------->  offers its table of checksums
 *     FETCHING  pulls the table, then TAKING again
 *   SENDING   -- UPDATE: base, point ------>  RECEIVING, then APPLYING; at once if nothing changed
 *             <- STATE: that point --------
 *   RESTING
 *
 * The first increment is sent in slices, each in its own round, so that an interruption loses only
 * one slice.
 *
 * A replica on any machine other than the target is a stray. That machine keeps reporting it to the
 * VM's owner, until the owner sends DROP or makes that machine the target again.
 *
 * A new owner of the VM inherits a complete replica that an earlier owner made. Until the first
 * update ends, that replica counts with the age that its target reports. It never counts as having
 * a change that the new owner made.
 *
 * INVARIANTS
 *   1. A complete replica equals one past state of the disk, because an increment applies only to
 *      its base.
 *   2. A replica never goes back in time: an order is accepted only with the newest ticket, and
 *      only from the VM's current owner and epoch. Work for an earlier order ends first.
 *   3. A replica is never older than either side shows. The source counts its age from before it
 *      took the increment. The target counts from when it issued the ticket, which is earlier
 *      still. So the clocks of two machines are never compared.
 *   4. A complete replica is deleted only on the source's order, once another replica is complete
 *      or none is wanted on that machine. The source first stores that it no longer relies on this
 *      replica.
 *   5. Each VM has at most one increment in flight, and the guest never waits for a message.
 *
 * WHAT CAN FAIL
 *   a message is lost, late or duplicated  It is repeated, or ignored because its ticket is old.
 *   the target hangs, sleeps or is off     The replica ages, and changes collect in a bitmap. After
 *                                          REPLICA_GRACE_S another machine gets a new replica.
 *   the link is cut                        The stream resumes where it stopped.
 *   the target restarts                    Its tickets are invalid, and the increment is offered
 *                                          again.
 *   the target's disk is full              It refuses the update and keeps its replica. The source
 *                                          treats it like an unreachable target.
 *   the target has lost or damaged its     It reports another point, and gets a resync or all data.
 *     files
 *   the source's disk is full              No increment is taken, and the replica ages. The VM's
 *                                          note says why.
 *   the source loses power                 Its bitmaps are gone, so a resync compares checksums and
 *                                          sends the differences.
 *   either side's files go back in time    See replica_timeline.h.
 *   the source is dead or revoked, or has  Nobody sends DROP, so the replica stays for a takeover.
 *     lost the VM's folder
 *   the VM changes owner                   The target refuses the old owner, and reports to the
 *                                          new one.
 *
 * This code is pure. Times are in ms, from a clock that also runs while the machine sleeps. */

#include <stdint.h>
#include <string.h>

#include "lib/base/error.h"
#include "lib/base/id.h"

enum {
    REPLICA_POINT_SIZE = 16,
    REPLICA_REPEAT_MS = 2000,
    REPLICA_SILENCE_S = 20, /* a target that is silent for this long counts as unreachable */
    REPLICA_GRACE_S = 900,  /* covers a reboot with updates, and a router that restarts */
    REPLICA_DRIFT = 512     /* clocks drift by less than one part in this many */
};

/* This bound on times in messages keeps any sum of them from overflowing. */
#define REPLICA_TIME_MAX_MS (INT64_C(1) << 48)

/* A point of zeros means that there is no data. */
struct replica_point {
    uint8_t bytes[REPLICA_POINT_SIZE];
};

static inline bool replica_point_equal(const struct replica_point *a, const struct replica_point *b)
{
    return memcmp(a->bytes, b->bytes, sizeof(a->bytes)) == 0;
}

static inline bool replica_point_is_zero(const struct replica_point *point)
{
    return replica_point_equal(point, &(struct replica_point){{0}});
}

/* Adds the largest possible clock drift to a measured duration. */
static inline int64_t replica_padded(int64_t elapsed_ms)
{
    return elapsed_ms + elapsed_ms / REPLICA_DRIFT + 1;
}

/* The values of this enum and of replica_answer go over the wire, and must not change. */
enum replica_order_kind {
    REPLICA_ASK,
    REPLICA_CHECKSUMS,
    REPLICA_UPDATE,
    REPLICA_DROP,
    REPLICA_PROBE /* only asks the machine with a stray replica for its state */
};

struct replica_order {
    enum replica_order_kind kind;
    uint64_t epoch;
    uint64_t round;  /* a new number for each ASK that is not a repetition */
    uint64_t ticket; /* for CHECKSUMS, UPDATE and DROP */
    /* For UPDATE. The two points are equal if nothing changed. A base of zeros replaces the
     * replica. */
    struct replica_point base, point;
    int64_t before_ms; /* the source took the data at most this long before it got the ticket */
};

enum replica_answer {
    REPLICA_IDLE,
    /* the target is carrying out the order with this ticket, or ending earlier work */
    REPLICA_WORKING,
    REPLICA_HASHED,       /* the table of checksums can be pulled */
    REPLICA_NO_CHECKSUMS, /* the target needs the whole disk */
    REPLICA_UPDATED,      /* the UPDATE of this ticket is done */
    REPLICA_FAILED,       /* the order with this ticket failed; see `failure` */
    REPLICA_REFUSED,      /* the ASK of this round was refused; see `failure` */
    REPLICA_ABSENT        /* the target has nothing of this VM */
};

struct replica_state {
    enum replica_answer answer;
    uint64_t round, ticket;
    struct replica_point point;
    bool complete; /* the replica can be started. A damaged one has a point, but is not complete */
    /* with UPDATED: why the replica's maintenance keeps failing, or zeros */
    struct ppn_failure failure;
    uint64_t filled_bytes; /* if not 0, the replica has only the slices below this offset */
    /* by the target's clock; 0 if incomplete or unknown */
    int64_t age_ms;
};
