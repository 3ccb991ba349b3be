// SPDX-License-Identifier: ISC
/* Makes an arrival from a replica. The disk is hard-linked instead of renamed, so that the replica
 * stays complete until the VM has been accepted. */

#include <stdlib.h>
#include <string.h>

#include "vm/arrival/vm_arrival_internal.h"
#include "vm/host/state/vm_file.h"
#include "vm/replica/vm_replica_check.h"
#include "vm/replica/vm_replica_files.h"
#include "vm/replica/vm_replica_promote.h"
#include "vm/replica/vm_replica_snapshots.h"
#include "vm/replica/vm_replica_steps.h"

static struct vm_arrival *arrival_of(const struct vm_script *script)
{
    return vm_arrival_find(script->scope->host, &script->scope->id);
}

void vm_replica_forget_arrival(struct vm_replica *replica)
{
    struct vm_arrival *arrival = arrival_of(&replica->script);
    if (replica->placing && arrival && arrival->script.plan.context == replica)
        vm_arrival_detach(arrival);
    replica->placing = false;
}

/* Otherwise the VM would keep a half-built or unlisted snapshot. If this fails, the VM's next
 * snapshot cleans up. */
static void drop_partial_snapshot(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    const struct ppn_request_id *arriving = &replica->facts.arriving.id;
    replica->requests[0].update.wanted = replica->snapshots;
    if (replica->facts.has_snapshots &&
        (replica->snapshots.count == 0 || !ppn_all_zero(arriving->bytes, sizeof(arriving->bytes))))
        vm_script_attempt(script, vm_replica_updating_snapshots);
}

static void check(struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    const struct vm_arrival *arrival = arrival_of(script);
    if (replica->is_vm || (arrival && replica->facts.promoting && arrival->accepting))
        vm_script_return(script);
    else if (arrival && !replica->facts.promoting)
        vm_script_fail(script, PPN_ERROR_EXISTS,
                       "this VM is already arriving here through another operation");
    else if (ppn_due(replica->checked_until, os_now(script->loop)) ||
             replica->facts.journal != VM_JOURNAL_NONE)
        vm_script_call(script, vm_replica_checking);
}

static void mark(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    vm_replica_log_step(replica, "promote");
    replica->unsaved |= !replica->facts.promoting;
    replica->facts.promoting = true;
}

static void open_arrival(struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    const struct vm_promotion *promotion = &replica->requests[0].promotion;
    struct vm_arrival *arrival = arrival_of(script);
    struct ppn_failure failure = {0};
    if (arrival)
        return;
    char *text = vm_file_text(&replica->record);
    if (!text) {
        vm_script_fail(script, PPN_ERROR_NO_MEMORY, "out of memory");
        return;
    }
    struct vm_arriving arriving = {.id = script->scope->id,
                                   .record = ppn_slice(text, strlen(text)),
                                   .kvm = promotion->kvm,
                                   .isolation = promotion->isolation};
    if (vm_arrival_open(script->scope->host, &arriving, &arrival, &failure))
        vm_script_fail_with(script, &failure);
    else
        vm_arrival_set_balloon(arrival, &promotion->balloon);
    free(text);
}

static void share(struct vm_script *script)
{
    vm_replica_log_step(script->owner, "share");
    vm_replica_work(script, vm_replica_work_share);
}

static void on_placed(void *context, const struct ppn_failure *failure)
{
    struct vm_replica *replica = context;
    replica->placing = false;
    if (failure)
        vm_script_fail_with(&replica->script, failure);
    else
        vm_script_sleep(&replica->script, ppn_ms(0));
}

static void move_into_vms(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    struct vm_arrival *arrival = arrival_of(script);
    vm_replica_log_step(replica, "place");
    replica->placing = arrival && !arrival->accepting;
    if (replica->placing)
        vm_arrival_take_checked(arrival, on_placed, replica);
}

/* This polls, because an arrival that is discarded does not call back. */
static void await_move_into_vms(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    if (!arrival_of(script))
        vm_script_fail(script, PPN_ERROR_CANCELLED, "the start from the replica was abandoned");
    else if (replica->placing)
        vm_script_wait(script, "the VM's new folder cannot be written");
}

vm_script_step *const vm_replica_promoting[] = {vm_replica_step_check_stamp,
                                                drop_partial_snapshot,
                                                check,
                                                mark,
                                                vm_replica_step_save,
                                                open_arrival,
                                                share,
                                                vm_replica_restamp,
                                                vm_replica_step_save,
                                                move_into_vms,
                                                await_move_into_vms,
                                                NULL};
