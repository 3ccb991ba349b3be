// SPDX-License-Identifier: ISC

#include "vm/replica/vm_replica_pin.h"
#include "lib/base/log.h"
#include "lib/base/step.h"
#include "vm/arrival/vm_verify.h"
#include "vm/host/instance/vm_instance.h"
#include "vm/replica/vm_replica_files.h"
#include "vm/replica/vm_replica_log.h"
#include "vm/replica/vm_replica_recovery.h"
#include "vm/replica/vm_replica_steps.h"
#include "vm/replica/vm_replica_trash.h"

bool vm_trash_is_pinned(const struct vm_record *entry)
{
    return entry && entry->status.state == PPN_VM_TRASHED &&
           entry->status.protection.rewound_vm[0] && !entry->removing;
}

const struct vm_record *vm_replica_present_entry(const struct vm_replica *replica)
{
    const struct vm_recovery_point *point = vm_replica_present_point(replica);
    return point ? vm_replica_point_in_trash(replica, &point->id) : NULL;
}

bool vm_replica_has_pins(const struct vm_replica *replica)
{
    const struct vm_recovery_points *points = &replica->facts.points;
    for (uint32_t i = 0; i < points->count; i++)
        if (vm_trash_is_pinned(vm_replica_point_in_trash(replica, &points->all[i].id)))
            return true;
    return false;
}

enum ppn_error vm_trash_unpin(struct vm_host *host, const struct ppn_request_id *entry)
{
    struct vm_instance *instance = vm_instance_find(host, entry);
    if (!instance || !vm_trash_is_pinned(&instance->vm.record))
        return PPN_ERROR_CONFLICT;

    struct ppn_vm_status *status = &instance->vm.record.status;
    status->protection.divergence = PPN_DIVERGENCE_NONE;
    status->protection.rewound_vm[0] = '\0';
    ppn_vm_explain(status, PPN_CAUSE(NONE), "the state of a VM before its disk went back in time");

    instance->pending |= 1U << VM_UPDATE_PERSIST | 1U << VM_UPDATE_PUBLISH;
    vm_instance_continue(instance);
    return PPN_OK;
}

void vm_trash_sanitize(struct vm_host *host, const struct ppn_request_id *entry,
                       enum ppn_isolation isolation, const struct ppn_firewall *limit)
{
    struct vm_instance *instance = vm_instance_find(host, entry);
    if (!instance)
        return;

    vm_record_sanitize(&instance->vm.record, isolation);
    if (limit != NULL)
        vm_config_restrict(&instance->vm.record.config, limit);
    instance->pending |= 1U << VM_UPDATE_PERSIST | 1U << VM_UPDATE_PUBLISH;
    vm_instance_continue(instance);
}

/* ---- steps ---- */

static void check_replica(struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    if (vm_replica_may_change(script) && replica->facts.checksums_missing &&
        !replica->facts.damage[0])
        vm_script_fail(script, PPN_ERROR_BUSY, "the replica's checksums are still being computed");
}

static void replay_log(struct vm_script *script)
{
    vm_script_attempt(script, vm_replica_replaying);
}

/* A lack of space or memory is temporary, and is not a reason to discard data. */
static void fail_if_temporary(struct vm_script *script)
{
    enum ppn_error code = script->caught.code;
    if (code == PPN_ERROR_NO_SPACE || code == PPN_ERROR_NO_MEMORY || code == PPN_ERROR_FULL ||
        code == PPN_ERROR_BUSY || code == PPN_ERROR_TIMEOUT)
        vm_script_fail_with(script, &script->caught);
}

static void create_point(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    const struct vm_recovery_point *point = vm_replica_present_point(replica);
    replica->blame = VM_BLAME_NOTHING;

    /* An entry that a user has unpinned keeps its recovery point, so a new pin needs a new
     * point. */
    const struct vm_record *entry = vm_replica_present_entry(replica);
    if (point && (!entry || vm_trash_is_pinned(entry)))
        replica->requests[0].recovery_point = point->id;
    else
        vm_replica_step_create_recovery_point(script);
}

/* A new link changes the disk's ctime. The stamp must ignore that change, which would otherwise
 * trigger a full scrub. */
static void expect_link(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    replica->facts.trash_links = replica->trash.count + 1;
    replica->unsaved = true;
    vm_replica_work(script, vm_replica_work_read_stamp);
}

static void keep_state(struct vm_script *script)
{
    static vm_script_step *const steps[] = {vm_replica_step_finish,
                                            create_point,
                                            expect_link,
                                            vm_replica_restamp,
                                            vm_replica_step_save,
                                            vm_replica_step_trash_pin,
                                            NULL};
    vm_script_attempt(script, steps);
}

static void check_outcome(struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    if (!script->caught.code)
        return;

    if (!replica->facts.damage[0])
        vm_script_fail_with(script, &script->caught);
    else
        fail_if_temporary(script);
}

static void clear_generation(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    ppn_log(PPN_LOG_WARN, "disk-rewound", "vm=%s text=\"%s\"", replica->facts.name,
            script->caught.code ? "the newer state is damaged, and could not be kept"
                                : "the replica is newer than the VM's disk, and its state is kept");

    replica->facts.origin.branch = replica->facts.origin.generation = 0;
    replica->unsaved = true;
}

static void create_unpinned_point(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    replica->blame = VM_BLAME_NOTHING;
    if (!vm_replica_present_point(replica))
        vm_replica_step_create_recovery_point(script);
}

vm_script_step *const vm_replica_saving_state[] = {
    vm_replica_step_check_stamp, check_replica,         replay_log, fail_if_temporary,
    vm_replica_step_finish,      create_unpinned_point, NULL};

vm_script_step *const vm_replica_pinning[] = {vm_replica_step_check_stamp,
                                              check_replica,
                                              replay_log,
                                              fail_if_temporary,
                                              keep_state,
                                              check_outcome,
                                              clear_generation,
                                              vm_replica_step_save,
                                              NULL};
