// SPDX-License-Identifier: ISC
/* Turns an arrival into a VM of this host. A guest that moved live is resumed first, because its
 * ownership is already durable. The record is written and the folder renamed while the guest runs.
 * The host then adopts its QEMU, as it does after a restart. */

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/log.h"
#include "vm/arrival/vm_arrival_internal.h"
#include "vm/disk/vm_pack.h"
#include "vm/host/control/vm_aside.h"
#include "vm/host/instance/vm_instance.h"
#include "vm/job/vm_block.h"
#include "vm/job/vm_control.h"

bool vm_arrival_is_complete(const struct vm_arrival *arrival)
{
    char seed[OS_PATH_MAX];
    return arrival->layers > 0 &&
           !os_path_join(seed, sizeof(seed), arrival->script.directory, "seed.img") &&
           os_file_exists(seed);
}

static void check(struct vm_script *script)
{
    struct ppn_failure failure = {0};
    if (!vm_arrival_is_complete(script->owner))
        vm_script_fail(script, PPN_ERROR_CONFLICT, "the VM has not arrived completely");
    else if (vm_arrival_check_existing(script->scope->host, &script->scope->id, &failure))
        vm_script_fail_with(script, &failure);
}

/* ---- the guest ---- */

static void ask_status(struct vm_script *script)
{
    if (!vm_qmp_negotiated(script->qmp))
        vm_script_return(script);
    else
        vm_control_query_status(script);
}

/* "paused" means that the guest has arrived. The other two states mean that an earlier daemon
 * resumed it. */
static void stop_server(struct vm_script *script)
{
    struct vm_arrival *arrival = script->owner;
    arrival->has_guest = vm_status_is(script, "paused") || vm_status_is(script, "running") ||
                         vm_status_is(script, "io-error");
    if (arrival->has_guest)
        vm_block_try_stop_server(script);
}

static void find_guest(struct vm_script *script)
{
    static vm_script_step *const steps[] = {vm_arrival_connect, ask_status, stop_server, NULL};
    struct vm_arrival *arrival = script->owner;
    arrival->has_guest = arrival->loaded;
    if (!arrival->loaded)
        vm_script_call(script, steps);
}

static void resume_guest(struct vm_script *script)
{
    struct vm_arrival *arrival = script->owner;
    const struct vm_record *record = &arrival->expected.record;
    const struct vm_host *host = script->scope->host;
    struct ppn_failure why = {0};
    /* Each attempt calls `may_run` again, so a guest that is already running is stopped if another
     * node takes the VM. */
    if (host->hooks.may_run && !host->hooks.may_run(host->context, record, &why))
        arrival->has_guest = false;
    if (!arrival->has_guest)
        return;
    if (script->scope->host->nic)
        vm_nic_away(script->scope->host->nic, record->slot, false);
    vm_control_try_resume(script);
}

static void boot_instead(struct vm_script *script)
{
    struct vm_arrival *arrival = script->owner;
    if (arrival->has_guest && script->result)
        arrival->expected.record.status.state = PPN_VM_RUNNING;
    else
        vm_arrival_end_qemu(script);
}

/* ---- the folder ---- */

/* Deletes the layers and the pack that the caller has left in the folder, but not the disk. */
static bool tidy(void *context, const char *name)
{
    const struct vm_arrival *arrival = context;
    char path[OS_PATH_MAX];
    bool left = strstr(name, ".qcow2") || strstr(name, VM_PACK_FILE);
    if (left && strcmp(name, vm_layer(0).file) != 0 &&
        strcmp(name, vm_layer(vm_arrival_top(arrival)).file) != 0 &&
        !os_path_join(path, sizeof(path), arrival->script.directory, name))
        (void)!os_delete(path, NULL);
    return true;
}

static void purge_old_copy(struct vm_script *script)
{
    struct vm_instance *old = vm_instance_find(script->scope->host, &script->scope->id);
    if (!old)
        return;
    if (!old->vm.record.removing && old->vm.record.ownership.standing == PPN_STANDING_SUPERSEDED) {
        if (vm_host_set_aside(script->scope->host, &script->scope->id) != PPN_OK)
            vm_script_wait(script, "the older version of the VM in the trash cannot be set aside");
        return;
    }
    if (!old->vm.record.removing) {
        ppn_log(PPN_LOG_INFO, "trash-early", "vm=%s cause=\"the VM has come back\"",
                old->vm.record.config.name);
        (void)!vm_instance_step(old, &(struct vm_event){.kind = VM_EVENT_PURGE});
    }
    vm_script_wait(script, "the older version of the VM in the trash cannot be deleted");
}

/* An old disk can outlive its VM, whose address is then given to another VM. */
static void claim_address(struct vm_script *script)
{
    const struct vm_arrival *arrival = script->owner;
    struct vm_host *host = script->scope->host;

    for (uint32_t i = 0; i < host->instance_count; i++) {
        const struct vm_record *old = &host->instances[i]->vm.record;
        struct ppn_request_id id = old->id;
        if (!vm_is_old_disk(old) ||
            !vm_address_clash(&old->status.address, &arrival->expected.record.status.address))
            continue;

        if (vm_host_set_aside(host, &id) != PPN_OK)
            vm_script_wait(script, "an old disk in the trash has its address");
        else
            vm_script_again(script);
        return;
    }
}

static void move_in(struct vm_script *script)
{
    char path[VM_PATH_MAX + 1];
    struct vm_work work = {.run = vm_sync_directories};
    vm_host_directory(script->scope->host, &script->scope->id, path);
    (void)!os_directory_each(script->directory, tidy, script->owner, NULL);
    if (rename(script->directory, path) != 0) {
        vm_script_fail(script, os_errno(errno), "cannot move %s: %s", script->directory,
                       strerror(errno));
        return;
    }
    memcpy(script->directory, path, sizeof(path));
    memcpy(work.other, script->scope->host->incoming, sizeof(work.other));
    vm_script_work(script, &work);
}

static void become_vm(struct vm_script *script)
{
    struct vm_arrival *arrival = script->owner;
    char path[OS_PATH_MAX];
    struct vm_instance *instance = vm_instance_add(script->scope->host, &arrival->expected.record);
    if (!instance) {
        vm_script_wait(script, NULL); /* wait until memory is available */
        return;
    }
    if (!os_path_join(path, sizeof(path), script->directory, VM_LAYERS_FILE))
        (void)!os_delete(path, NULL);
    vm_arrival_disconnect(arrival);
    instance->arrived = true;
    instance->disk_used_bytes = vm_layer_used_bytes(script->directory, 0);
    vm_instances_sort(script->scope->host);
}

static void on_done(void *context, const struct ppn_failure *failure)
{
    struct vm_arrival *arrival = context;
    struct vm_host *host = arrival->scope.host;
    struct ppn_request_id id = arrival->scope.id;
    vm_done_fn *done = arrival->done;
    void *done_context = arrival->context;
    arrival->accepting = false;
    if (!failure) {
        vm_arrival_free(arrival);
        struct vm_instance *instance = vm_instance_find(host, &id);
        instance->pending |= 1u << VM_UPDATE_PUBLISH;
        vm_instance_adopt(instance);
    }
    if (done)
        done(done_context, failure);
}

void vm_arrival_accept(struct vm_arrival *arrival, const struct ppn_vm_ownership *ownership,
                       vm_done_fn *done, void *context)
{
    static vm_script_step *const steps[] = {check,
                                            find_guest,
                                            resume_guest,
                                            boot_instead,
                                            vm_arrival_reset_variables,
                                            vm_arrival_write_record,
                                            purge_old_copy,
                                            claim_address,
                                            move_in,
                                            become_vm,
                                            NULL};
    if (ownership)
        arrival->expected.record.ownership = *ownership;
    arrival->done = done;
    arrival->context = context;
    if (arrival->accepting)
        return;
    arrival->accepting = true;
    vm_script_begin(
        &arrival->script,
        &(struct vm_plan){.steps = steps, .repeat = true, .done = on_done, .context = arrival});
}
