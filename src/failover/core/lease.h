// SPDX-License-Identifier: ISC
#pragma once

/* WHEN A VM MAY START ELSEWHERE WITHOUT A PERSON
 *
 * A term names three keepers of one running guest: its owner, the holder of its copy, and a witness.
 * Two of them decide. The owner runs the guest while the holder or the witness has promised to wait.
 * The holder takes the VM when its own promise has run out and it has the witness's vote.
 *
 * Keepers are never changed. The owner ends the term, for which one other keeper is enough, and
 * begins another. Between terms the VM is an ordinary one: it is neither frozen nor taken.
 *
 *   owner   FREE -> ASKING -> =disk= ARMING -> ARMED -> ENDING -> FREE
 *                   RENEW            ARM       RENEW    RETIRE    FORGET
 *   keeper  no term -- ARM =disk= --> has it -- RETIRE =disk= --> no term
 *   witness                           has it -- CLAIM  =disk= --> has voted, for good
 *   holder                            has it -- the vote ------> takes the VM
 *
 * INVARIANTS
 *   1. A keeper has a term only if the owner has it on its disk and the guest has a fence, or if
 *      another keeper has ended it.
 *   2. The fence freezes the guest LEASE_HOLD_S after the last question that got a promise. A
 *      keeper counts LEASE_PROMISE_S from its answer, and from its own start. All clocks count sleep.
 *   3. A witness that has voted, and a holder that is taking the VM, promise nothing and end nothing.
 *   4. A keeper that has said ENDED never has that term again: its disk lacks it, and an ARM that
 *      is still on its way has an old ticket.
 *   5. No guest is launched, and no VM is given away, while a term binds its owner.
 *   6. A vote or an owner's term is forgotten for a later epoch only when that is on the disk.
 *   7. So without force two copies never run, and never an older one after a newer one.
 *
 * WHAT CAN FAIL
 *   the owner dies, sleeps, hangs or is cut off   The guest is frozen, then the holder takes the VM.
 *   ... and returns before that                   A promise or ENDED thaws the guest.
 *   ... and returns later                         Nobody promises; the record trashes its copy.
 *   the owner's daemon stops, the guest is        The term is ended first.
 *     stopped or moved, the machine shuts down
 *   a keeper leaves in order, or is not able      It says so, and the term is ended.
 *   one keeper is silent                          The other ends the term after LEASE_SILENT_S.
 *   both are silent                               The guest is frozen until one answers, or by force.
 *   the owner and a keeper die                    Only a person can take the VM over.
 *   all lose power, or the network                Keepers give the owner time to come back first.
 *   the takeover fails                            The holder promises again, and tries again later.
 *   a disk is full                                No term begins, ends or gets a vote through it.
 *   a message is lost, late or doubled            Questions are repeated; answers name the question.
 *
 * Pure. Each side is one object for each VM. Times are those of CLOCK_BOOTTIME. */

#include <stdbool.h>
#include <stdint.h>

#include "base/id.h"
#include "base/time.h"

enum {
    LEASE_RENEW_S = 2,
    LEASE_HOLD_S = 14,
    LEASE_PROMISE_S = 17,
    LEASE_SILENT_S = 10,  /* a keeper that is silent this long is replaced */
    LEASE_ARM_S = 6,      /* for ASKING, and for ARMING */
    LEASE_PAUSE_S = 3,    /* before another term, if a keeper was the reason for the end */
    LEASE_HURRY_MS = 100, /* between questions in the first LEASE_RENEW_S of a change */
    LEASE_CLAIM_MS = 400,
    LEASE_DOUBT_S = 6,     /* the holder claims after this much silence */
    LEASE_SUSPECT_S = 8,   /* the witness votes when claims have come for this long ... */
    LEASE_CLAIM_GAP_S = 4, /* ... without a gap of this length */
    LEASE_GRACE_S = 180,   /* the promise of a keeper that has just started */
    LEASE_RETRY_S = 30,    /* after a takeover that failed */
    LEASE_WRITE_AGAIN_S = 2,
    LEASE_ABANDON_S = 24 * 3600, /* a keeper drops a term of which it hears nothing */
    LEASE_MESSAGES_MAX = 2
};
_Static_assert(LEASE_HOLD_S * 102 + 200 <= LEASE_PROMISE_S * 100,
               "clocks may be 1 % fast or slow, and a guest may take 2 s to stand still");
_Static_assert(LEASE_SILENT_S + LEASE_RENEW_S < LEASE_HOLD_S, "one silent keeper freezes nothing");
_Static_assert(LEASE_DOUBT_S + LEASE_SUSPECT_S < LEASE_PROMISE_S, "the claims cost no time");
_Static_assert(LEASE_GRACE_S >= LEASE_PROMISE_S, "a start forgets no promise");

struct lease_term {
    struct ppn_request_id vm;
    uint64_t epoch;
    uint64_t id; /* random; 0: no term */
    struct ppn_node_id owner, holder, witness;
};

/* The numbers are sent. */
enum lease_kind {
    LEASE_RENEW,
    LEASE_ARM,
    LEASE_RETIRE, /* also renews, until the term has ended */
    LEASE_FORGET, /* the term is over, so a vote for it is of no use */
    LEASE_CLAIM,  /* from the holder to the witness */
    /* Answers. */
    LEASE_UNKNOWN,  /* it does not have this term */
    LEASE_PROMISED, /* but the term is not on its disk */
    LEASE_KEPT,     /* a promise too */
    LEASE_ENDED,
    LEASE_REFUSED, /* no promise: the VM is taken, or may be */
    LEASE_VOTE     /* from the witness to the holder */
};

struct lease_message {
    enum lease_kind kind;
    struct lease_term term;
    uint64_t run;             /* of the owner's daemon; an answer repeats it, and `asked` */
    struct ppn_instant asked; /* by the owner's clock */
    uint64_t ticket;          /* ARM repeats that of the last answer */
    bool willing;             /* answers: it can be a keeper */
};

/* What one side has on its disk. */
struct lease_row {
    struct lease_term term;
    bool voted;  /* a witness */
    bool forced; /* an owner: a person let the guest run without its keepers */
};

struct lease_disk {
    bool dirty, writing;
    bool failed; /* the last write */
    struct ppn_instant again;
};

struct lease_updates {
    bool store; /* write the side's row, or delete it if it has no term; then call lease_stored */
    bool take;  /* begin the takeover; after a failure call lease_keeper_failed */
    uint32_t count;
    struct {
        struct ppn_node_id to;
        struct lease_message message;
    } sends[LEASE_MESSAGES_MAX];
};

/* What this node knows of a later epoch than the term's. */
enum lease_later { LEASE_NO_LATER, LEASE_LATER_KNOWN, LEASE_LATER_STORED };

bool lease_same_term(const struct lease_term *a, const struct lease_term *b);
void lease_send(struct lease_updates *updates, const struct ppn_node_id *to,
                const struct lease_message *message);

/* Whether the disk has the row as it is now. */
bool lease_written(const struct lease_disk *disk);
/* Whether a write must begin now; it then counts as begun. */
bool lease_must_write(struct lease_disk *disk, struct ppn_instant now);
/* The outcome of `store`. Step the side afterwards. */
void lease_stored(struct lease_disk *disk, struct ppn_instant now, bool ok);
