// SPDX-License-Identifier: ISC
#include "pool/ownership/ownership.h"

#include <stddef.h>
#include <string.h>

#include "lib/base/limits.h"
#include "lib/model/rights.h"
#include "pool/ownership/record.h"

enum { EPOCHS_PER_LOG_ENTRY = 1 << 20 };

/* Release 0.2.0 has no epochs. When it restores a VM from its trash, it uses a higher attempt
 * number. */
static bool is_restored_by_old_node(const struct ownership_copy *copy)
{
    return ppn_vm_epoch(copy->says) == 1 && copy->record->kind != PPN_OWNERSHIP_MOVE &&
           copy->says->assignment.attempt > copy->record->attempt;
}

static enum ownership_verdict evaluate_by_record(const struct ownership_copy *copy)
{
    const struct ppn_ownership_record *record = copy->record;
    uint64_t epoch = ppn_vm_epoch(copy->says);
    if (record == NULL || record->epoch < epoch || is_restored_by_old_node(copy))
        return OWNERSHIP_MAY_RUN;
    if (record->kind == PPN_OWNERSHIP_LOST)
        return OWNERSHIP_LOST;
    if (record->epoch == epoch + 1 && copy->record_from_here)
        return OWNERSHIP_MOVED;
    if (!copy->record_here)
        return OWNERSHIP_TAKEN;
    if (record->epoch > epoch)
        return OWNERSHIP_TAKEN; /* the VM has come back, in a newer copy than this one */
    if (record->ended_unix_ms != 0)
        return OWNERSHIP_UNCLAIMED; /* a backup of a deleted VM, whose addresses were released */
    if (!ownership_extension_known(record))
        return OWNERSHIP_TOO_NEW;
    return OWNERSHIP_MAY_RUN;
}

enum ownership_verdict ownership_judge(const struct ownership_copy *copy)
{
    if (copy->says->standing == PPN_STANDING_RELEASED)
        return OWNERSHIP_MOVED;
    if (copy->says->standing == PPN_STANDING_SUPERSEDED)
        return OWNERSHIP_TAKEN;
    if (copy->writing)
        return OWNERSHIP_WRITING;
    if (!copy->signed_here)
        return copy->in_pool ? OWNERSHIP_UNCLAIMED : OWNERSHIP_MAY_RUN;
    if (copy->log != OWNERSHIP_LOG_SILENT)
        return copy->log == OWNERSHIP_LOG_LOST ? OWNERSHIP_LOST : OWNERSHIP_TAKEN;
    enum ownership_verdict verdict = evaluate_by_record(copy);
    return copy->removed && ownership_standing(verdict) == PPN_STANDING_HELD ? OWNERSHIP_REMOVED
                                                                             : verdict;
}

const char *ownership_verdict_text(enum ownership_verdict verdict)
{
    static const char *const texts[] = {
        [OWNERSHIP_MAY_RUN] = "",
        [OWNERSHIP_WRITING] = "it is being transferred to another machine at this moment",
        [OWNERSHIP_UNCLAIMED] = "it came from another machine, and this one has not claimed it yet",
        [OWNERSHIP_TOO_NEW] = "a newer PPN has set conditions for running it: upgrade this machine",
        [OWNERSHIP_MOVED] = "it moved to another machine",
        [OWNERSHIP_TAKEN] = ("another machine took over this VM; this old disk may have changes "
                             "that the VM does not have"),
        [OWNERSHIP_LOST] = "removed with ppn rm --lost while its machine was away",
        [OWNERSHIP_REMOVED] = "it had been removed, and came back with its machine's older files",
    };
    return texts[verdict];
}

enum ppn_vm_standing ownership_standing(enum ownership_verdict verdict)
{
    if (verdict == OWNERSHIP_MOVED)
        return PPN_STANDING_RELEASED;
    return verdict == OWNERSHIP_TAKEN || verdict == OWNERSHIP_LOST ? PPN_STANDING_SUPERSEDED
                                                                   : PPN_STANDING_HELD;
}

enum ownership_claim ownership_may_claim(const struct ownership_claimant *claimant)
{
    /* An old backup must not replace a VM that was removed a moment ago. */
    if (claimant->holder == OWNERSHIP_HOLDER_NONE)
        return claimant->outdated ? OWNERSHIP_NOT_ASKED : OWNERSHIP_CLAIM;
    if (claimant->holder == OWNERSHIP_HOLDER_ON)
        return OWNERSHIP_OWNER_HAS_IT;
    /* A leftover copy must not take the VM over whenever the VM's machine is briefly off. */
    if (!claimant->wanted || claimant->forgotten)
        return OWNERSHIP_NOT_ASKED;
    return OWNERSHIP_CLAIM;
}

uint64_t ownership_epoch_limit(uint32_t log_entries)
{
    return (uint64_t)EPOCHS_PER_LOG_ENTRY * log_entries;
}

static bool has_right(const struct ppn_ownership_record *record,
                      const struct ownership_signers *signers)
{
    if (record->kind == PPN_OWNERSHIP_MOVE)
        return ((signers->issuer_rights | signers->from_rights) & PPN_RIGHT_OPERATE) != 0;
    return (signers->issuer_rights & (PPN_RIGHT_OPERATE | PPN_RIGHT_RENTED)) == PPN_RIGHT_OPERATE;
}

enum ownership_fault ownership_check(const struct ppn_ownership_record *record,
                                     const struct ownership_signers *signers)
{
    if (!ownership_well_formed(record))
        return OWNERSHIP_MALFORMED;
    if (record->epoch > ownership_epoch_limit(signers->log_entries))
        return OWNERSHIP_EPOCH_TOO_HIGH;
    if (signers->accepted_before)
        return OWNERSHIP_SOUND;
    if (!has_right(record, signers))
        return OWNERSHIP_NO_RIGHT;
    if (signers->may_have_ended)
        return OWNERSHIP_TOO_OLD;
    return OWNERSHIP_SOUND;
}

enum ownership_fault ownership_check_release(const struct ownership_copy *copy,
                                             const struct ppn_ownership_record *highest,
                                             const struct ppn_ownership_record *grant)
{
    if (ownership_judge(copy) != OWNERSHIP_MAY_RUN)
        return OWNERSHIP_NOT_OWNER;
    if (grant->epoch != ownership_next_epoch(copy->says, highest))
        return OWNERSHIP_STALE;
    if (grant->attempt < ownership_move_attempt(copy->says, highest))
        return OWNERSHIP_STALE;
    return OWNERSHIP_SOUND;
}

const char *ownership_fault_text(enum ownership_fault fault)
{
    static const char *const texts[] = {
        [OWNERSHIP_SOUND] = "",
        [OWNERSHIP_MALFORMED] = "its ownership record is malformed",
        [OWNERSHIP_EPOCH_TOO_HIGH] = "its epoch is too high; see who signed it, and revoke them",
        [OWNERSHIP_NO_RIGHT] =
            "that needs the `operate` permission; run the command on a machine that has it",
        [OWNERSHIP_TOO_OLD] = "the clock of the requesting machine is far behind; correct it",
        [OWNERSHIP_NOT_OWNER] = "that machine no longer has the VM",
        [OWNERSHIP_STALE] = "the VM has changed since the command was run; try again",
    };
    return texts[fault];
}

uint64_t ownership_next_epoch(const struct ppn_vm_ownership *copy,
                              const struct ppn_ownership_record *highest)
{
    uint64_t epoch = ppn_vm_epoch(copy);
    return (highest != NULL && highest->epoch > epoch ? highest->epoch : epoch) + 1;
}

/* After a claim the admission log has, or will get, an entry with the copy's attempt. The attempt
 * rises so that this entry does not cancel the target's assignment. */
uint32_t ownership_move_attempt(const struct ppn_vm_ownership *copy,
                                const struct ppn_ownership_record *highest)
{
    uint32_t attempt = copy->assignment.attempt;
    bool moved_last = highest != NULL && highest->kind == PPN_OWNERSHIP_MOVE &&
                      highest->epoch == ppn_vm_epoch(copy) && highest->attempt == attempt;
    return moved_last || attempt == PPN_ATTEMPT_MAX ? attempt : attempt + 1;
}

uint32_t ownership_takeover_attempt(const struct ppn_vm_ownership *copy,
                                    const struct ppn_ownership_record *highest)
{
    uint32_t attempt = copy->assignment.attempt;
    if (highest != NULL && highest->attempt > attempt)
        attempt = highest->attempt;
    return attempt < PPN_ATTEMPT_MAX ? attempt + 1 : attempt;
}

enum ownership_grant_state ownership_grant_state(const struct ppn_ownership_record *grant,
                                                 const struct ppn_ownership_record *highest)
{
    if (highest == NULL || highest->epoch < grant->epoch)
        return OWNERSHIP_GRANT_OPEN;
    return ownership_same_grant(grant, highest) ? OWNERSHIP_GRANT_RELEASED
                                                : OWNERSHIP_GRANT_OVERTAKEN;
}

bool ownership_grant_expired(const struct ppn_ownership_record *grant, int64_t now_unix_ms)
{
    return grant->granted_unix_ms < now_unix_ms - (int64_t)OWNERSHIP_GRANT_LIFE_S * 1000;
}

/* An owner releases only once in each epoch, but a forced record is made without asking it. */
bool ownership_may_have_released(const struct ppn_ownership_record *grant,
                                 const struct ppn_ownership_record *highest)
{
    return highest->epoch > grant->epoch || highest->kind != PPN_OWNERSHIP_MOVE ||
           !ppn_node_id_equal(&highest->from, &grant->from) || ownership_same_grant(grant, highest);
}

struct ppn_vm_ownership ownership_of_record(const struct ppn_ownership_record *record)
{
    struct ppn_vm_ownership copy = {
        .epoch = record->epoch,
        .node = record->node,
        .requester = record->requester,
        .assignment = {.owner = record->issuer, .attempt = record->attempt}};
    memcpy(copy.assignment.signature, record->assignment, sizeof(record->assignment));
    return copy;
}
