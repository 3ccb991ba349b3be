// SPDX-License-Identifier: ISC
#include "node/pool/untrusted_advice.h"

#include <string.h>

#include "lib/base/step.h"
#include "node/pool/pool.h"
#include "node/pool/shared_settings.h"

/* A new action is refused until it is listed here. */
static const enum ppn_action read_only[] = {
    PPN_ACTION_STATUS,       PPN_ACTION_DOCTOR,      PPN_ACTION_LIST_NODES,
    PPN_ACTION_LIST_RIGHTS,  PPN_ACTION_LIST_VMS,    PPN_ACTION_LIST_TASKS,
    PPN_ACTION_LIST_TRASH,   PPN_ACTION_LIST_IMAGES, PPN_ACTION_LIST_PUBLISHED,
    PPN_ACTION_LIST_BACKUPS, PPN_ACTION_LIST_COPIES, PPN_ACTION_KERNEL_LOG,
    PPN_ACTION_DAEMON_LOG};

/* The first argument of each of these actions is the VM. */
static const enum ppn_action for_the_vm[] = {
    PPN_ACTION_SHOW_VM, PPN_ACTION_LOGS,    PPN_ACTION_CONSOLE, PPN_ACTION_LIST_SNAPSHOTS,
    PPN_ACTION_START,   PPN_ACTION_RESTART, PPN_ACTION_THAW,    PPN_ACTION_MOVE_AWAY,
    PPN_ACTION_EJECT,   PPN_ACTION_PROTECT, PPN_ACTION_BACKUP,  PPN_ACTION_MOVE};

static bool is_harmless(const struct ppn_step *step, const char *vm)
{
    /* Only the owner chooses the target of a move. */
    if (step->action == PPN_ACTION_MOVE && step->arguments[1][0] != '\0')
        return false;

    for (size_t i = 0; i < sizeof(read_only) / sizeof(read_only[0]); i++) {
        if (step->action == read_only[i])
            return true;
    }
    for (size_t i = 0; i < sizeof(for_the_vm) / sizeof(for_the_vm[0]); i++) {
        if (step->action == for_the_vm[i])
            return step->arguments[0][0] == '\0' || strcmp(step->arguments[0], vm) == 0;
    }
    return false;
}

struct ppn_advice node_untrusted_advice(struct ppn_advice advice, const char *vm)
{
    struct ppn_advice kept = {.cause = advice.cause};
    bool keeps_next = is_harmless(&advice.next, vm);
    if (keeps_next)
        kept.next = advice.next;
    if (is_harmless(&advice.other, vm))
        *(keeps_next ? &kept.other : &kept.next) = advice.other;
    return kept;
}

struct ppn_advice node_advice_from(const struct node_pool *pool, const struct ppn_node_id *member,
                                   struct ppn_advice advice, const char *vm)
{
    bool trusted =
        ppn_node_id_equal(member, &pool->identity.id) || node_shared_trusted(pool, member);

    return trusted ? advice : node_untrusted_advice(advice, vm);
}

void node_untrusted_vm(struct ppn_vm_info *info)
{
    struct ppn_vm_status *status = &info->status;
    struct ppn_packed_advice *const notes[] = {
        &status->reason_advice, &status->protection.replica_advice,
        &status->protection.backup_advice, &status->protection.restore_test_advice,
        &status->last_update.advice};
    for (size_t i = 0; i < sizeof(notes) / sizeof(notes[0]); i++) {
        struct ppn_advice advice = ppn_advice_unpack(notes[i]);
        *notes[i] = ppn_advice_pack(node_untrusted_advice(advice, info->config.name));
    }
}
