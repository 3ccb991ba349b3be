// SPDX-License-Identifier: ISC
#pragma once

/* Decides when a machine installs the approved release of PPN OS. Each member stores one record,
 * and reads those of the others. A machine reboots only during its *turn*, for which more than half
 * of the members must have stored a vote. A member has one vote, and gets it back only when it
 * reads that the turn is over. So a member's silence never frees a vote.
 *
 *   IDLE       fetches and writes the release; votes
 *   CLAIMING   has voted for itself; yields to a lower id
 *   DRAINING   has its turn; the task of `ppn reboot` moves its VMs away
 *   TRIED      its next boot is, or the last one was, of the new release
 *   TRIAL      runs the new release, and keeps it once another member answers
 *   RETURNING  the task brings the VMs back; then IDLE
 *
 * Invariants:
 * 1. Only the release that this machine's log approves is written or tried; on a sealed machine
 *    the policy must list it too.
 * 2. At most one machine is beyond CLAIMING.
 * 3. After a turn has failed, no other machine tries the release under the same approval.
 * 4. A turn ends only after its task has ended, so the machine is not left cordoned.
 * 5. A record is on the disk before any member reads it or acts on it.
 *
 *   what fails                              what follows
 *   the release does not boot, or hangs     the old one boots and finds TRIED: the turn has failed
 *   no member answers, or the power fails   the old one boots and finds TRIAL: likewise
 *   `try` is refused, or the task ends      likewise, without a reboot
 *   the power, while DRAINING               the VMs return, and the machine claims again
 *   the daemon                              it resumes from the record; `write` and `try` repeat
 *   the machine never returns               the others wait, until it is revoked
 *   half of the members are off or cut off  nobody gets a turn
 *   all other members are off               no turn either, since nobody could end the trial
 *   the approval is withdrawn or replaced   a turn ends without a reboot, unless `try` was sent */

#include "lib/base/id.h"

enum { UPGRADE_CAUSE_MAX = 199 };

/* The numbers are sent and stored. */
enum upgrade_step {
    UPGRADE_IDLE,
    UPGRADE_CLAIMING,
    UPGRADE_DRAINING,
    UPGRADE_TRIED,
    UPGRADE_TRIAL,
    UPGRADE_RETURNING
};

struct upgrade_failure {
    uint64_t approval; /* 0 if no upgrade has failed */
    struct ppn_node_id node;
    char cause[UPGRADE_CAUSE_MAX + 1];
};

struct upgrade_record {
    enum upgrade_step step;
    uint64_t claim; /* counts this machine's claims; the next four fields describe the last */
    uint64_t approval, boot;
    struct ppn_hash release;
    struct ppn_request_id task;
    struct ppn_node_id vote; /* zero if the vote is free */
    uint64_t vote_claim;
    struct upgrade_failure failure;
};

struct upgrade_peer {
    struct ppn_node_id id;
    bool heard;    /* it answered the last time that it was asked */
    bool recorded; /* that answer included `record` */
    struct upgrade_record record;
};

enum upgrade_task {
    UPGRADE_TASK_NONE,
    UPGRADE_TASK_RUNS,
    UPGRADE_TASK_DRAINED, /* it waits for upgrade_reboot */
    UPGRADE_TASK_ENDED
};

/* What the machine knows now. */
struct upgrade_view {
    struct ppn_node_id self;
    const struct upgrade_peer *peers; /* all other members */
    uint32_t peer_count;
    uint64_t approval; /* 0 if no release is approved */
    uint64_t boot;     /* differs after each boot */
    struct ppn_hash running;
    bool trial;
    /* the approved release, if its file is here and it is due; else zero */
    struct ppn_hash release;
    bool written;          /* `write` has succeeded for this approval */
    bool armed;            /* `try` has succeeded for this claim */
    const char *try_error; /* the error if `try` has failed; else NULL */
    bool slot_busy;        /* a request has no answer yet */
    bool may_claim;
    enum upgrade_task task; /* the state of the record's task */
    const char *task_error; /* with UPGRADE_TASK_ENDED */
    struct ppn_request_id new_task;
};

enum upgrade_action {
    UPGRADE_WAIT,
    UPGRADE_STORE, /* the record has changed; it counts only once it is stored */
    UPGRADE_WRITE,
    UPGRADE_DRAIN, /* begin the record's task */
    UPGRADE_TRY,
    UPGRADE_KEEP
};

/* Call it with a copy of the stored record, whenever the view may have changed. */
enum upgrade_action upgrade_decide(struct upgrade_record *record, const struct upgrade_view *view);

/* What the task does once the VMs have been moved away. */
enum upgrade_reboot { UPGRADE_REBOOT_LATER, UPGRADE_REBOOT_NOW, UPGRADE_REBOOT_OVER };
enum upgrade_reboot upgrade_reboot(const struct upgrade_record *record,
                                   const struct upgrade_view *view);

static inline bool upgrade_stopped(const struct upgrade_record *record, uint64_t approval)
{
    return approval != 0 && record->failure.approval == approval;
}
