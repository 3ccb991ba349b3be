// SPDX-License-Identifier: ISC
#include "vm/host/operations/vm_snapshot.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/json.h"
#include "lib/base/log.h"
#include "lib/base/step.h"
#include "lib/model/disk_layout.h"
#include "lib/model/vm_fields.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_space.h"
#include "vm/core/vm_disk_use.h"
#include "vm/disk/vm_layer.h"
#include "vm/guest/vm_agent.h"
#include "vm/guest/vm_freeze.h"
#include "vm/host/control/vm_write_log.h"
#include "vm/host/damage/vm_check.h"
#include "vm/host/damage/vm_damage.h"
#include "vm/host/damage/vm_flatten.h"
#include "vm/host/instance/vm_instance.h"
#include "vm/host/operations/vm_fetched.h"
#include "vm/host/running/vm_io_limits.h"
#include "vm/host/space/vm_space_watch.h"
#include "vm/host/space/vm_trash_use.h"
#include "vm/host/state/vm_scope.h"
#include "vm/job/vm_block.h"
#include "vm/job/vm_control.h"
#include "vm/job/vm_img_bitmaps.h"

enum {
    CHANGING_POLL_MS = 100,
    CHANGING_S = 900 + PPN_SHUTDOWN_WINDOWS_S, /* added to the request's stop_timeout */
    WAIT_S = 2,
    TABLE_SPACE_MIB = 16,
    DISK_WORK_S = 3600 /* QEMU and qemu-img walk all tables of the disk */
};

struct vm_snapshot_op {
    struct vm_hold *hold;
    struct vm_snapshot_request request;
    struct vm_snapshot_plan plan;
    struct vm_script script;
    struct vm_scope scope; /* for vm_check.h */
    bool checked, salvaged;
    struct ppn_instant settled; /* when the guest last ran or was off */
    struct vm_freeze freeze;
    struct vm_space_watch space; /* during a comparison */
    bool runs;                   /* whether the guest was running when the current action began */
    uint64_t file_bytes;         /* likewise */
};

static struct vm_snapshot_facts facts_of(const struct vm_instance *instance)
{
    const struct ppn_vm_config *config = &instance->vm.record.config;
    struct ppn_disk_figures space = os_space_at(instance->directory);
    uint64_t shortage = ppn_disk_shortage(PPN_WORK_SNAPSHOT, space, 1);
    struct vm_snapshot_facts facts = {.runs = instance->vm.process != VM_PROCESS_NONE,
                                      .paused = instance->vm.pause != VM_PAUSE_NONE,
                                      .has_space = shortage == 0,
                                      .needed_bytes = space.free_bytes + shortage,
                                      .file_bytes = ppn_vm_image_bytes(config),
                                      .here = {.created_unix_ms = os_clock_wall().unix_ms,
                                               .memory_bytes = config->demand.memory_bytes,
                                               .disk_bytes = config->demand.disk_bytes,
                                               .vcpus = config->demand.vcpus}};
    memcpy(facts.here.vm_name, config->name, sizeof(facts.here.vm_name));
    return facts;
}

/* During a move the guest writes to an overlay, and disk.qcow2 must not change. */
static enum ppn_error check_not_moving(const struct vm_record *record, struct ppn_failure *failure)
{
    if (vm_disk_allows(VM_USE_SNAPSHOT, vm_record_uses(record)))
        return PPN_OK;
    return ppn_fail(failure, PPN_ERROR_BUSY,
                    "%s is being moved, or its disk is being merged after a move; try again later",
                    record->config.name);
}

/* ---- the list ---- */

struct list_write {
    struct vm_snapshots list;
    struct vm_snapshot subject;
    enum vm_snapshot_firmware firmware;
    bool sealed;
};

static enum ppn_error write_files(struct vm_work *work)
{
    struct list_write *wanted = work->data;
    enum ppn_error error = PPN_OK;
    if (wanted->firmware == VM_SNAPSHOT_FIRMWARE_FETCHED)
        error = vm_snapshot_copy_fetched_firmware(work->directory, wanted->sealed, &work->failure);
    else if (wanted->firmware != VM_SNAPSHOT_FIRMWARE_KEEP)
        error = vm_snapshot_copy_firmware(work->directory, &wanted->subject,
                                          wanted->firmware == VM_SNAPSHOT_FIRMWARE_RESTORE,
                                          &work->failure);
    if (error)
        return error;
    wanted->list.held_bytes = wanted->list.count > 0 ? vm_layer_used_bytes(work->directory, 0) : 0;
    return vm_snapshots_write(work->directory, &wanted->list, &work->failure);
}

static void write_list(struct vm_script *script)
{
    const struct vm_snapshot_op *op = script->owner;
    struct list_write *wanted = malloc(sizeof(*wanted));
    if (!wanted) {
        vm_script_fail(script, PPN_ERROR_NO_MEMORY, "out of memory");
        return;
    }
    const struct vm_record *record = vm_hold_record(op->hold);
    *wanted = (struct list_write){op->plan.list, op->plan.subject, op->plan.firmware,
                                  record == NULL || ppn_config_sealed(&record->config)};
    vm_script_work(script, &(struct vm_work){.run = write_files, .data = wanted});
}

static void note_held_bytes(struct vm_script *script)
{
    const struct vm_snapshot_op *op = script->owner;
    const struct list_write *written = script->data;
    struct vm_instance *instance = vm_hold_instance(op->hold);
    if (instance)
        vm_instance_set_snapshots(instance, &written->list);
}

/* ---- the disk: by QMP while the guest runs, else by qemu-img ---- */

/* No action here reads the guest's data, so neither the base image nor a key is needed. */
static void run_img(struct vm_script *script)
{
    const struct vm_snapshot_op *op = script->owner;
    enum vm_snapshot_action action = op->plan.action;
    char tag[VM_SNAPSHOT_TAG], size[sizeof("18446744073709551615")], path[OS_PATH_MAX];
    vm_snapshot_tag(&op->plan.subject, tag);
    (void)snprintf(size, sizeof(size), "%" PRIu64, op->file_bytes);
    (void)snprintf(path, sizeof(path), "%s/disk.qcow2", script->directory);
    const char *const arguments[][6] = {
        [VM_SNAPSHOT_DO_QUERY] = {"info", "--output=json", VM_IMG_DISK},
        [VM_SNAPSHOT_DO_REPAIR] = {"check", "-q", "-r", "all", VM_IMG_DISK},
        [VM_SNAPSHOT_DO_CREATE] = {"snapshot", "-c", tag, VM_IMG_DISK},
        [VM_SNAPSHOT_DO_DELETE] = {"snapshot", "-d", tag, VM_IMG_DISK},
        [VM_SNAPSHOT_DO_APPLY] = {"snapshot", "-a", tag, VM_IMG_DISK},
        [VM_SNAPSHOT_DO_GROW] = {"resize", VM_IMG_DISK, size},
    };
    struct vm_img_config config = {.arguments = arguments[action],
                                   .layers = {{path, IMAGE_QCOW2, action != VM_SNAPSHOT_DO_QUERY}},
                                   .layer_count = 1,
                                   .timeout = ppn_seconds(DISK_WORK_S)};
    vm_script_img_now(script, &config);
}

static void drop_bitmaps(struct vm_script *script)
{
    char path[OS_PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/disk.qcow2", script->directory);
    vm_img_drop_bitmaps(script, path, VM_IMG_DROP_ALL, ppn_seconds(DISK_WORK_S));
}

static void create_snapshot(struct vm_script *script)
{
    const struct vm_snapshot_op *op = script->owner;
    char tag[VM_SNAPSHOT_TAG];
    vm_snapshot_tag(&op->plan.subject, tag);
    if (op->runs)
        vm_block_create_snapshot(script, tag);
    else
        run_img(script);
}

/* A QEMU that cannot write its new snapshot table still forgets the snapshot, while the file keeps
 * it. So the free space is checked first. */
static void delete_snapshot(struct vm_script *script)
{
    const struct vm_snapshot_op *op = script->owner;
    char tag[VM_SNAPSHOT_TAG];
    vm_snapshot_tag(&op->plan.subject, tag);
    if (!op->runs)
        run_img(script);
    else if (ppn_disk_allowance(PPN_WORK_CLEANUP, os_space_at(script->directory)) >> 20 >=
             TABLE_SPACE_MIB)
        vm_block_delete_snapshot(script, tag);
    else
        vm_script_fail(script, PPN_ERROR_NO_SPACE,
                       "the disk of the VM's machine is full, and removing a snapshot needs %d "
                       "MiB; free up that space first",
                       TABLE_SPACE_MIB);
}

static void query_image(struct vm_script *script)
{
    const struct vm_snapshot_op *op = script->owner;
    if (op->runs)
        vm_block_query_snapshots(script);
    else
        run_img(script);
}

static const json_t *queried_image(const struct vm_snapshot_op *op)
{
    const json_t *result = op->script.result;
    return op->runs ? json_object_get(ppn_json_item(result, "node-name", "disk"), "image") : result;
}

static void check_image(struct vm_script *script)
{
    if (!json_is_integer(json_object_get(queried_image(script->owner), "virtual-size")))
        vm_script_fail(script, PPN_ERROR_IO, "QEMU does not describe the VM's disk");
}

/* ---- a disk from a backup ---- */

static void on_space_exhausted(void *context)
{
    vm_script_fail(context, PPN_ERROR_NO_SPACE, "the disk of its machine is too full");
}

static void compare(struct vm_script *script)
{
    struct vm_snapshot_op *op = script->owner;
    uint64_t bytes = op->plan.disk_bytes > op->file_bytes ? op->plan.disk_bytes : op->file_bytes;
    if (op->request.has_changes) {
        vm_fetched_truncate(script, op->plan.disk_bytes);
        return;
    }

    vm_space_watch_start(
        &op->space, (struct vm_space_watch_config){vm_hold_instance(op->hold)->host,
                                                   vm_hold_record(op->hold)->id, PPN_WORK_IMPORT,
                                                   on_space_exhausted, script});
    vm_fetched_compare(script, op->hold, bytes);
}

static void commit(struct vm_script *script)
{
    struct vm_snapshot_op *op = script->owner;
    vm_space_watch_stop(&op->space);
    if (op->request.on_step)
        op->request.on_step(op->request.context, "compared");
    vm_fetched_commit(script, op->hold);
}

/* ---- the guest's file systems ---- */

static void on_frozen(void *context, bool frozen)
{
    static const struct ppn_failure not_frozen = {.code = PPN_ERROR_REFUSED,
                                                  .text = "the guest is not frozen"};
    const struct vm_snapshot_op *op = ((struct vm_script *)context)->owner;

    vm_io_limits_suspend(vm_hold_instance(op->hold), ppn_seconds(0));
    vm_instance_note_freeze(vm_hold_instance(op->hold), &op->freeze);
    vm_script_resume(context, frozen ? NULL : &not_frozen);
}

static enum ppn_error start_helper(struct vm_script *script, struct ppn_failure *why)
{
    struct vm_snapshot_op *op = script->owner;
    const struct vm_instance *instance = vm_hold_instance(op->hold);
    if (op->plan.action != VM_SNAPSHOT_DO_FREEZE)
        return vm_freeze_recover(&op->freeze, script->loop, script->directory, on_frozen, script,
                                 why);

    return vm_freeze_begin(&op->freeze, script->loop, script->directory,
                           instance != NULL && instance->vm.record.config.demand.windows, on_frozen,
                           script, why);
}

/* Freezes, or thaws what an earlier run froze. A guest without an agent is skipped, because each of
 * its snapshots would otherwise wait for the time-out. */
static void ask_agent(struct vm_script *script)
{
    struct vm_snapshot_op *op = script->owner;
    struct ppn_failure why;
    vm_script_suspend(script, NULL);
    if (!vm_freeze_has_agent(script->result)) {
        on_frozen(script, false);
    } else if (start_helper(script, &why)) {
        ppn_log(PPN_LOG_WARN, "vm-freeze", "%s", why.text);
        on_frozen(script, false);
    } else {
        vm_io_limits_suspend(vm_hold_instance(op->hold), ppn_seconds(VM_AGENT_UNTIL_FROZEN_S));
    }
}

static void thaw(struct vm_script *script)
{
    struct vm_snapshot_op *op = script->owner;
    vm_script_suspend(script, NULL);
    if (op->freeze.child)
        vm_freeze_end(&op->freeze, on_frozen);
    else
        on_frozen(script, false);
}

/* ---- the operation: await_guest, act and report, until the plan ends ---- */

/* The steps of each action of the plan. All rows are long enough to end with NULL. */
static vm_script_step *const actions[][5] = {
    [VM_SNAPSHOT_DO_WRITE] = {write_list, note_held_bytes},
    [VM_SNAPSHOT_DO_QUERY] = {query_image, check_image},
    [VM_SNAPSHOT_DO_REPAIR] = {drop_bitmaps, run_img},
    [VM_SNAPSHOT_DO_RECOVER] = {vm_block_resume_after_snapshot, vm_control_query_ports, ask_agent},
    [VM_SNAPSHOT_DO_FREEZE] = {vm_control_query_ports, ask_agent},
    [VM_SNAPSHOT_DO_THAW] = {thaw},
    [VM_SNAPSHOT_DO_CREATE] = {create_snapshot},
    [VM_SNAPSHOT_DO_DELETE] = {delete_snapshot},
    [VM_SNAPSHOT_DO_APPLY] = {drop_bitmaps, run_img},
    [VM_SNAPSHOT_DO_GROW] = {run_img},
    [VM_SNAPSHOT_DO_APPLY_FETCHED] = {drop_bitmaps, compare, commit},
};

static void await_guest(struct vm_script *script)
{
    struct vm_snapshot_op *op = script->owner;
    enum vm_hold_guest guest = vm_hold_guest(op->hold);
    struct ppn_instant now = os_now(script->loop);
    struct ppn_instant latest =
        ppn_after(ppn_after(op->settled, op->request.stop_timeout), ppn_seconds(CHANGING_S));
    if (guest == VM_HOLD_RUNS || guest == VM_HOLD_OFF) {
        op->settled = PPN_NEVER;
    } else if (guest == VM_HOLD_GONE) {
        vm_script_fail(script, PPN_ERROR_NOT_FOUND, "the VM is no longer on this node");
    } else if (ppn_due(latest, now)) {
        vm_script_fail(script, PPN_ERROR_TIMEOUT, "the VM's QEMU does not answer");
    } else {
        op->settled = ppn_earlier(op->settled, now);
        vm_script_again(script);
        vm_script_sleep(script, ppn_ms(CHANGING_POLL_MS));
    }
}

/* Reports `step`, which may be NULL, to the caller, and begins the next round after this time. */
static void repeat(struct vm_script *script, const char *step, struct ppn_duration time)
{
    const struct vm_snapshot_op *op = script->owner;
    if (step && op->request.on_step)
        op->request.on_step(op->request.context, step);
    vm_script_go_to(script, await_guest);
    vm_script_sleep(script, time);
}

static bool restores(enum vm_snapshot_verb verb, const char *name)
{
    return verb == VM_SNAPSHOT_REVERT && !name[0];
}

/* Work on snapshots rewrites the reference counts, and its repair would hide damage. */
static void check_metadata(struct vm_script *script)
{
    static vm_script_step *const steps[] = {vm_check_disk, NULL};
    struct vm_snapshot_op *op = script->owner;
    const struct vm_instance *instance = vm_hold_instance(op->hold);

    /* A guest that an earlier run left frozen must not wait for the check. */
    if (op->checked || (op->plan.may_be_frozen && vm_hold_guest(op->hold) == VM_HOLD_RUNS))
        return;

    op->checked = true;
    op->scope = (struct vm_scope){.host = instance->host, .id = instance->vm.record.id};
    script->scope = &op->scope;
    vm_script_go_to(script, await_guest);
    vm_script_attempt(script, steps);
}

/* Only a restore works on a corrupt disk. It replaces all data, so it can salvage the tables.
 * Fetched differences would no longer fit the disk after that. */
static void handle_corruption(struct vm_script *script)
{
    struct vm_snapshot_op *op = script->owner;
    if (!op->checked || op->salvaged || !vm_damage_of(vm_hold_instance(op->hold))->metadata)
        return;

    if (!restores(op->plan.verb, op->plan.name) || op->request.has_changes ||
        vm_is_moving(vm_hold_record(op->hold))) {
        vm_check_marked(script);
    } else if (vm_hold_guest(op->hold) == VM_HOLD_RUNS) {
        vm_hold_stop(op->hold, op->request.stop_timeout);
        repeat(script, "stopping", ppn_ms(CHANGING_POLL_MS));
    } else {
        op->salvaged = true;
        vm_script_go_to(script, await_guest);
        vm_salvage_metadata(script);
    }
}

static void act(struct vm_script *script)
{
    struct vm_snapshot_op *op = script->owner;
    const struct vm_instance *instance = vm_hold_instance(op->hold);
    struct vm_snapshot_facts facts = facts_of(instance);
    enum vm_snapshot_action action = check_not_moving(&instance->vm.record, &op->plan.outcome)
                                         ? VM_SNAPSHOT_DO_END
                                         : vm_snapshot_plan_next(&op->plan, &facts);
    op->runs = facts.runs;
    script->encrypted = instance->vm.record.config.demand.encrypted;
    script->divided =
        ppn_disks_layout_now(&instance->vm.record.config, &instance->vm.record.status).count > 1;
    /* After a crash the filter may be gone, while the guest is still paused for its snapshot. */
    script->logged = instance->vm.record.config.protection.sync ||
                     vm_write_log_view(instance->host, &instance->vm.record.id).present;
    op->file_bytes = facts.file_bytes;
    script->worker = instance->host->writer;
    script->exit_code = 0;
    if (action == VM_SNAPSHOT_DO_END) {
        vm_script_return(script);
    } else if (action == VM_SNAPSHOT_DO_STOP) {
        vm_hold_stop(op->hold, op->request.stop_timeout);
        repeat(script, "stopping", ppn_ms(CHANGING_POLL_MS));
    } else if (action == VM_SNAPSHOT_DO_WAIT) {
        repeat(script, NULL, ppn_seconds(WAIT_S));
    } else {
        vm_script_attempt(script, actions[action]);
    }
}

static void report(struct vm_script *script)
{
    struct vm_snapshot_op *op = script->owner;
    struct ppn_failure *failure = &script->caught;
    vm_space_watch_stop(&op->space);
    if (failure->code == PPN_ERROR_IO && script->exit_code < 0)
        failure->code = PPN_ERROR_CLOSED; /* qemu-img was killed */
    for (uint32_t i = 0; i < op->plan.list.count; i++) {
        struct vm_snapshot *each = &op->plan.list.all[i];
        each->in_use = !each->name[0] && vm_flatten_reads(script->directory, &each->id);
    }
    if (!failure->code && op->plan.action == VM_SNAPSHOT_DO_QUERY)
        vm_snapshot_plan_queried(&op->plan, queried_image(op));
    else
        vm_snapshot_plan_done(&op->plan, failure->code ? failure : NULL);
    if (op->plan.undoing && !op->plan.name[0])
        vm_fetched_drop(script); /* undoing may need the space */
    repeat(script, op->plan.step, ppn_ms(0));
}

void vm_snapshot_abandon(struct vm_snapshot_op *op)
{
    if (!op)
        return;
    vm_space_watch_stop(&op->space);
    vm_script_close(&op->script);
    vm_freeze_forget(&op->freeze);
    free(op);
}

/* The plan has given the image the size that the config specifies. */
static void note_revert(struct vm_instance *instance)
{
    vm_damage_reverted(instance);
    if (instance->vm.record.status.oversized_bytes == 0)
        return;

    instance->vm.record.status.oversized_bytes = 0;
    instance->pending |= 1U << VM_UPDATE_PERSIST | 1U << VM_UPDATE_PUBLISH;
    vm_instance_continue(instance);
}

static void finish(void *context, const struct ppn_failure *failure)
{
    struct vm_snapshot_op *op = context;
    struct vm_snapshot_request request = op->request;
    if (failure)
        op->plan.outcome = *failure;
    struct ppn_failure outcome = vm_snapshot_plan_outcome(&op->plan);
    const struct vm_snapshot *own = vm_snapshots_by_id(&op->plan.list, &op->plan.id);
    struct vm_snapshot made = own ? *own : (struct vm_snapshot){0};
    struct vm_instance *restored =
        op->salvaged && !outcome.code ? vm_hold_instance(op->hold) : NULL;
    if (restored) {
        vm_damage_of(restored)->inner_accepted = false;
        vm_unmark_corrupt(restored);
    }
    struct vm_instance *changed = outcome.code ? NULL : vm_hold_instance(op->hold);
    if (changed && restores(request.verb, op->plan.name))
        vm_damage_replaced(changed);
    else if (changed && request.verb == VM_SNAPSHOT_REVERT)
        note_revert(changed);
    vm_snapshot_abandon(op);
    request.done(request.context, made.state == VM_SNAPSHOT_READY ? &made : NULL,
                 outcome.code ? &outcome : NULL);
}

static struct vm_qmp *qmp_of(const struct vm_script *script)
{
    const struct vm_snapshot_op *op = script->owner;
    return vm_hold_qmp(op->hold);
}

/* A damaged list is rebuilt from the disk. */
static enum ppn_error read_for_work(const char *directory, struct vm_snapshots *list,
                                    struct ppn_failure *failure)
{
    struct ppn_failure why = {0};
    enum ppn_error error = vm_snapshots_read(directory, list, &why);
    if (!error || error == PPN_ERROR_CORRUPT)
        return PPN_OK;
    return ppn_fail_with(failure, error, why.advice, "%s", why.text);
}

enum ppn_error vm_snapshot_begin(struct vm_hold *hold, const struct vm_snapshot_request *request,
                                 struct vm_snapshot_op **out, struct ppn_failure *failure)
{
    static vm_script_step *const steps[] = {await_guest, check_metadata, handle_corruption,
                                            act,         report,         NULL};
    struct vm_snapshot_op *op = calloc(1, sizeof(*op));
    if (!op)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    enum ppn_error error = read_for_work(vm_hold_directory(hold), &op->plan.list, failure);
    if (!error && request->verb <= VM_SNAPSHOT_REVERT && request->name) {
        if (!ppn_name_valid(request->name))
            error = ppn_fail(failure, PPN_ERROR_INVALID, "the snapshot's name is not valid");
        (void)ppn_text_copy(op->plan.name, sizeof(op->plan.name), request->name);
    }
    if (error) {
        free(op);
        return error;
    }
    op->hold = hold;
    op->request = *request;
    op->settled = PPN_NEVER;
    op->plan.verb = request->verb;
    op->plan.id = request->id;
    vm_snapshot_plan_begin(&op->plan);
    vm_hold_allow_start(hold, false);
    vm_script_init(&op->script, vm_hold_loop(hold), vm_hold_directory(hold), op);
    op->script.find_qmp = qmp_of;
    op->script.command_timeout = ppn_seconds(DISK_WORK_S);
    vm_script_begin(&op->script, &(struct vm_plan){.steps = steps, .done = finish, .context = op});
    *out = op;
    return PPN_OK;
}

void vm_snapshot_cancel(struct vm_snapshot_op *op)
{
    op->plan.cancelled = true;
}

static enum ppn_error not_here(struct ppn_failure *failure)
{
    return ppn_fail_with(failure, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_VMS),
                         "the VM is not on this node, or its record is damaged; see {next}");
}

enum ppn_error vm_host_snapshots(const struct vm_host *host, const struct ppn_request_id *id,
                                 struct vm_snapshots *list, struct ppn_failure *failure)
{
    const struct vm_instance *instance = vm_instance_find(host, id);
    return instance ? vm_snapshots_read(instance->directory, list, failure) : not_here(failure);
}

enum ppn_error vm_host_snapshot_check(const struct vm_host *host, const struct ppn_request_id *id,
                                      enum vm_snapshot_verb verb, const char *name,
                                      struct ppn_failure *failure)
{
    static struct vm_snapshots list;
    const struct vm_instance *instance = vm_instance_find_live(host, id);
    if (!instance)
        return not_here(failure);
    if (instance->vm.hold[0])
        return ppn_fail(failure, PPN_ERROR_BUSY, "%s: %s; try again later",
                        instance->vm.record.config.name, instance->vm.hold);
    struct vm_snapshot_facts facts = facts_of(instance);
    enum ppn_error error = check_not_moving(&instance->vm.record, failure);
    if (!error && !restores(verb, name))
        error = vm_check_mark(host, id, failure);
    if (!error)
        error = read_for_work(instance->directory, &list, failure);
    if (!error && verb == VM_SNAPSHOT_REMOVE)
        error = vm_trash_check_removal(instance, vm_snapshots_by_name(&list, name), failure);

    const struct vm_snapshot *named = error ? NULL : vm_snapshots_by_name(&list, name);
    if (named && verb == VM_SNAPSHOT_REVERT)
        error = vm_snapshot_check_fit(named, &instance->vm.record.config, failure);
    return error ? error : vm_snapshot_check(&list, verb, name, &facts, failure);
}

uint64_t vm_host_snapshot_bytes(const struct vm_host *host, const struct ppn_request_id *id)
{
    const struct vm_instance *instance = vm_instance_find(host, id);
    if (!instance || !instance->only_update_snapshots)
        return instance ? instance->snapshot_bytes : 0;

    uint64_t disk_bytes = ppn_disks_total_bytes(&instance->vm.record.config.demand);
    return instance->disk_used_bytes > disk_bytes ? instance->disk_used_bytes - disk_bytes : 0;
}
