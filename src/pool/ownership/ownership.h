// SPDX-License-Identifier: ISC
#pragma once

/* WHO HAS A VM
 *
 * Several machines may have a folder of the same VM: after a move, in the trash, or from a backup.
 * Each such folder is called a copy here, and is not a replica. Exactly one copy is the VM, and
 * only that one may run. Each copy stores its epoch and node. Epoch 1 has no ownership record. Each
 * later epoch has a signed record, and every member keeps the highest one (table.h).
 *
 *                   move: a grant, and the owner's release
 *                  +---------------------------------------+
 *                  v                                       |
 *   fleet --> A HAS IT, epoch e --------------------> B HAS IT, e+1 --- B deletes it --> ENDED
 *                  |        |  claim, takeover (force)     ^                               |
 *                  |        |  failover (with leases)      |                               |
 *                  |        +------------------------------+                               |
 *                  +-- rm --lost (force) --> LOST, e+1 -- claim --> ... <------ claim -----+
 *
 * INVARIANTS
 *   1. A copy starts only if ownership_judge allows it, at that moment.
 *   2. A release or a claim is on the signer's disk before anybody sees it, and before a copy
 *      starts because of it. While it is being written the signer's copy does not start.
 *   3. A node never replaces its highest record of a VM with a lower one. A copy that is no longer
 *      the VM stores that fact in its own folder.
 *   4. Therefore, without force, two copies never run at once, and an older copy never runs after a
 *      newer one.
 *   5. A record needs the permission `operate`, which its issuer must have. For a move, it is
 *      enough if the source has it. So a rented machine can send and receive VMs, but never takes
 *      one over on its own: another member signs its takeover.
 *
 * FORCE cannot guarantee invariant 4, because the old owner is not asked. If that machine is only
 * cut off, or starts again without a network, its copy runs until the record reaches it. The copy
 * then stops at once, and stays in the trash (services/failover/divergence.h). When all members can reach
 * each other, at most one copy runs.
 *
 * WHAT CAN FAIL
 *   power fails while a release is written  The record is either stored or not, and the source
 *                                           checks which.
 *   ... after a claim, before the copy has  The copy is still unclaimed, and is claimed again.
 *     stored it
 *   a record is lost, late or duplicated    Members compare their tables. The order does not
 *                                           matter.
 *   two records have the same epoch         This happens only after force. ownership_compare picks
 *                                           the same one everywhere, and the other copy is
 *                                           superseded.
 *   a machine gets a new identity           It counts as the same node in every rule here.
 *   a signer is revoked or loses its        Records that members have accepted stay, and a member
 *     permission                            with `operate` passes them on. No new ones are
 *                                           accepted.
 *   a thief signs the highest allowed       The limit rises with the admission log, so revoking the
 *     epoch                                 thief allows a higher record.
 *   a node with 0.2.0 uses force            It writes the admission log, which is an input here.
 *
 * This code is pure. The caller looks up identities, permissions and signatures, and passes the
 * results. */

#include <stdint.h>

#include "lib/model/ownership.h"

/* ---- may this copy run? ---- */

enum ownership_log { OWNERSHIP_LOG_SILENT, OWNERSHIP_LOG_TAKEN, OWNERSHIP_LOG_LOST };

/* The facts about one copy of a VM. "Here" is its machine, under any of its identities. */
struct ownership_copy {
    const struct ppn_vm_ownership *says;
    bool signed_here; /* its assignment is for this machine */
    bool in_pool;     /* false if the machine has not joined a pool, so nobody can object */
    bool writing;     /* a release or a claim of this VM is being written to the disk */
    const struct ppn_ownership_record *record; /* the VM's highest record, or NULL */
    bool record_here, record_from_here;        /* the record's `node`, or its `from`, is here */
    enum ownership_log log; /* whether an entry of the admission log cancels its assignment */
    bool removed;           /* it is from before the VM's removal (removal.h) */
};

enum ownership_verdict {
    OWNERSHIP_MAY_RUN,
    OWNERSHIP_WRITING,
    OWNERSHIP_UNCLAIMED, /* it may run after a claim */
    OWNERSHIP_TOO_NEW,   /* its record has an extension that this version does not know */
    OWNERSHIP_MOVED,     /* these four belong in the trash */
    OWNERSHIP_TAKEN,
    OWNERSHIP_LOST,
    OWNERSHIP_REMOVED /* it may be restored from there like any removed VM */
};

enum ownership_verdict ownership_judge(const struct ownership_copy *copy);
/* Returns the reason to show to users. It has at most PPN_REASON_MAX characters. */
const char *ownership_verdict_text(enum ownership_verdict verdict);
/* Returns PPN_STANDING_HELD, unless the copy is no longer the VM. */
enum ppn_vm_standing ownership_standing(enum ownership_verdict verdict);

/* ---- may a folder that was copied from another machine be claimed? ---- */

enum ownership_holder {
    OWNERSHIP_HOLDER_NONE, /* the VM was removed or lost, or its machine is no longer a member */
    OWNERSHIP_HOLDER_OFF,
    OWNERSHIP_HOLDER_ON /* the machine is on, or not known to be off */
};

struct ownership_claimant {
    enum ownership_holder holder; /* the state of the machine that owns the VM */
    bool wanted;                  /* the copied folder says that the VM should run */
    bool forgotten; /* this copy was seen while the owner was on, and nobody has started it since */
    bool outdated;  /* a newer disk is in the trash, and nobody has asked for this copy */
};

enum ownership_claim { OWNERSHIP_CLAIM, OWNERSHIP_OWNER_HAS_IT, OWNERSHIP_NOT_ASKED };

enum ownership_claim ownership_may_claim(const struct ownership_claimant *claimant);

/* ---- does this record count? ---- */

/* The permissions are the current ones, according to the admission log of the deciding node. */
struct ownership_signers {
    uint32_t issuer_rights, from_rights;
    /* an `operate` member accepted the record, or this node accepted its grant */
    bool accepted_before;
    bool may_have_ended; /* the result of ownership_table_may_have_ended */
    uint32_t log_entries;
};

enum ownership_fault {
    OWNERSHIP_SOUND,
    OWNERSHIP_MALFORMED,
    OWNERSHIP_EPOCH_TOO_HIGH,
    OWNERSHIP_NO_RIGHT,
    OWNERSHIP_TOO_OLD,
    OWNERSHIP_NOT_OWNER, /* only ownership_check_release returns this value and the next */
    OWNERSHIP_STALE
};

uint64_t ownership_epoch_limit(uint32_t log_entries);
/* Checks everything but the signatures. It also works on a grant that is not released yet. */
enum ownership_fault ownership_check(const struct ppn_ownership_record *record,
                                     const struct ownership_signers *signers);
/* Checks whether the owner may release this copy under this grant. `highest` is the record in the
 * owner's table, even if the admission log overrules it. */
enum ownership_fault ownership_check_release(const struct ownership_copy *copy,
                                             const struct ppn_ownership_record *highest,
                                             const struct ppn_ownership_record *grant);
const char *ownership_fault_text(enum ownership_fault fault);

/* ---- the next record ---- */

uint64_t ownership_next_epoch(const struct ppn_vm_ownership *copy,
                              const struct ppn_ownership_record *highest);
/* Returns the assignment's attempt number after a move. The number has only 16 bits, so consecutive
 * moves do not raise it. */
uint32_t ownership_move_attempt(const struct ppn_vm_ownership *copy,
                                const struct ppn_ownership_record *highest);
/* Returns the attempt after a takeover, which is higher than any that the old owner can have. */
uint32_t ownership_takeover_attempt(const struct ppn_vm_ownership *copy,
                                    const struct ppn_ownership_record *highest);

enum ownership_grant_state {
    OWNERSHIP_GRANT_OPEN,
    OWNERSHIP_GRANT_RELEASED,
    OWNERSHIP_GRANT_OVERTAKEN
};
enum ownership_grant_state ownership_grant_state(const struct ppn_ownership_record *grant,
                                                 const struct ppn_ownership_record *highest);
/* A target refuses to begin a move with an older grant. The limit is long because clocks differ. */
enum { OWNERSHIP_GRANT_LIFE_S = 24 * 3600 };
bool ownership_grant_expired(const struct ppn_ownership_record *grant, int64_t now_unix_ms);
/* Whether a grant that a higher record has superseded may have been released before that
 * happened. */
bool ownership_may_have_released(const struct ppn_ownership_record *grant,
                                 const struct ppn_ownership_record *highest);

/* Returns the ownership that the record's node stores with the VM. */
struct ppn_vm_ownership ownership_of_record(const struct ppn_ownership_record *record);
