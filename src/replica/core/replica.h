// SPDX-License-Identifier: ISC
#pragma once

/* THE COPY OF A VM ON A SECOND MACHINE
 *
 * The VM's node is the source, and the machine with the copy its holder. A point names one past
 * state of the disk. The source repeats its last message until it is answered, and the holder
 * answers each message with its state. One round:
 *
 *   source                                    holder
 *   ASKING    -- ASK ---------------------->  checks owner, epoch and room
 *             <- STATE: point, new ticket --
 *   TAKING    what changed since that point, into a local file
 *     the point is unknown to the source:
 *     SUMMING   -- SUMS -------------------->  SUMMING: its table of checksums
 *     FETCHING  pulls the table, then TAKING again
 *   SENDING   -- UPDATE: base, point ------>  RECEIVING, then APPLYING; at once if nothing changed
 *             <- STATE: that point --------
 *   RESTING
 *
 * Every other machine that has a copy is a stray. It says so to the VM's owner until that sends
 * DROP, or makes it the holder again.
 *
 * INVARIANTS
 *   1. A whole copy equals one past state of the disk: an increment is applied only to its base.
 *   2. It never goes back: an order counts only with the newest ticket, and from the VM's present
 *      owner and epoch. Work for an earlier order ends first.
 *   3. It is never older than either side shows. The source counts from before it took the
 *      increment. The holder counts from the ticket, which it gave out before that; so no two
 *      clocks are compared.
 *   4. A whole copy is dropped only on the word of the source, once another is whole or none is
 *      wanted there. The source has stored before that it does not count on this one.
 *   5. Each VM has at most one increment in flight, and the guest waits for no message.
 *
 * WHAT CAN FAIL
 *   a message is lost, late or doubled    It is repeated, or its ticket is old.
 *   the holder hangs, sleeps or is off    The copy ages, and changes collect in a bitmap. After
 *                                         REPLICA_GRACE_S another machine gets a new copy.
 *   the holder starts again               Its tickets are void; the increment is offered again.
 *   the holder's disk is full             It refuses, keeps what it has, and counts as away.
 *   the holder lost or damaged its files  It names another point: sums, or all of the disk.
 *   the source's disk is full             No increment; the copy ages, and the VM's note says why.
 *   the source loses power                Its bitmaps are gone: sums, and only differences.
 *   the source is dead or revoked, or     Nobody says DROP, so the copy stays for a takeover.
 *     has lost the VM's folder
 *   the VM changes hands                  The old owner is refused. The copy tells the new one.
 *
 * Pure. Times are ms of a clock that also runs while the machine sleeps. */

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "base/error.h"
#include "base/id.h"

enum {
    REPLICA_POINT_SIZE = 16,
    REPLICA_REPEAT_MS = 2000,
    REPLICA_SILENCE_S = 20, /* without an answer: the holder counts as away */
    REPLICA_GRACE_S = 900,  /* covers a reboot with updates, and a router that restarts */
    REPLICA_DRIFT = 512     /* clocks run wrong by less than one part in this many */
};

/* Zeros: no data. */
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

/* A time that one clock measured, as long as it may really have been. */
static inline int64_t replica_padded(int64_t elapsed_ms)
{
    return elapsed_ms + elapsed_ms / REPLICA_DRIFT + 1;
}

/* The numbers of both enums are sent. */
enum replica_order_kind {
    REPLICA_ASK,
    REPLICA_SUMS,
    REPLICA_UPDATE,
    REPLICA_DROP,
    REPLICA_PROBE /* of a stray: only asks for its state */
};

struct replica_order {
    enum replica_order_kind kind;
    uint64_t epoch;
    uint64_t round;  /* a new number for each ASK that is no repetition */
    uint64_t ticket; /* SUMS, UPDATE, DROP */
    /* UPDATE. The two are equal if nothing has changed. With a base of zeros it replaces all. */
    struct replica_point base, point;
    int64_t before_ms; /* the data is from at most this long before the source had the ticket */
};

enum replica_answer {
    REPLICA_IDLE,
    REPLICA_WORKING, /* on the order of this ticket, or on ending earlier work */
    REPLICA_SUMMED,  /* the table can be pulled */
    REPLICA_NO_SUMS, /* it needs all of the disk */
    REPLICA_UPDATED, /* the UPDATE of this ticket is done */
    REPLICA_FAILED,  /* the order of this ticket; see `failure` */
    REPLICA_REFUSED, /* the ASK of this round; see `failure` */
    REPLICA_ABSENT   /* it has nothing of this VM */
};

struct replica_state {
    enum replica_answer answer;
    uint64_t round, ticket;
    struct replica_point point;
    bool whole; /* it can be started. A damaged copy has a point, but is not whole */
    struct ppn_failure failure;
};
