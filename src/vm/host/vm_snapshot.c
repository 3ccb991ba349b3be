// SPDX-License-Identifier: ISC
#include "vm/host/vm_snapshot.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/log.h"
#include "base/vm_fields.h"
#include "os/os_clock.h"
#include "vm/core/vm_start.h"
#include "vm/disk/vm_img.h"
#include "vm/disk/vm_layer.h"
#include "vm/guest/vm_freeze.h"
#include "vm/host/vm_instance.h"
#include "vm/qemu/vm_qmp_call.h"

enum {
    CHANGING_LOOK_MS = 100,
    CHANGING_S = 900 + PPN_SHUTDOWN_WINDOWS_S, /* beyond the time that the request names */
    WAIT_S = 2,
    TABLE_ROOM_MIB = 16,
    DISK_WORK_S = 3600 /* QEMU and qemu-img walk all tables of the disk */
};

/* QEMU takes snapshots only through a block node that has no parent, but an encrypted disk lies
 * below its LUKS node. So the disk gets this node as a second parent for that moment. */
#define HANDLE_NODE "snapshots"
enum side_call { ADD_HANDLE, STOP_GUEST, CONTINUE_GUEST, DELETE_HANDLE, SIDE_CALLS };

/* Work for the writer thread, with its own copies of all that it needs. */
struct write_job {
    struct vm_snapshot_op *op; /* NULL: abandoned */
    char directory[VM_PATH_MAX + 1];
    struct vm_snapshots list;
    struct vm_snapshot subject;
    enum vm_snapshot_firmware firmware;
    struct ppn_failure failure;
};

struct vm_snapshot_op {
    struct vm_hold *hold;
    struct os_loop *loop;
    struct vm_snapshot_request request;
    struct vm_snapshot_plan plan;
    struct os_timer timer;
    struct ppn_instant settled; /* when the guest last ran or was off */
    struct vm_qmp_call call, sides[SIDE_CALLS];
    struct vm_freeze freeze;
    struct vm_img *img;
    struct write_job *job;
};

static struct vm_snapshot_facts facts_of(const struct vm_instance *instance)
{
    const struct ppn_vm_config *config = &instance->vm.record.config;
    struct os_space space;
    struct vm_snapshot_facts facts = {
        .runs = instance->vm.process != VM_PROCESS_NONE,
        .paused = instance->vm.pause != VM_PAUSE_NONE,
        /* Twice the room at which paused guests resume, as each write will need a new cluster. */
        .room = os_file_space(instance->directory, &space, NULL) == PPN_OK &&
                space.free_bytes >= 2 * vm_room_bytes(space.total_bytes),
        .file_bytes = ppn_vm_file_bytes(config, config->demand.disk_bytes),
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
    if (record->transit.overlays == 0 && !record->transit.merging && !record->transit.sealed)
        return PPN_OK;
    return ppn_fail(failure, PPN_ERROR_BUSY,
                    "%s is being moved, or its disk is put together after a move; try again later",
                    record->config.name);
}

static void tell_step(const struct vm_snapshot_op *op, const char *step)
{
    if (step && op->request.on_step)
        op->request.on_step(op->request.context, step);
}

static void report(struct vm_snapshot_op *op, const struct ppn_failure *failure)
{
    vm_snapshot_plan_done(&op->plan, failure);
    tell_step(op, op->plan.step);
    os_timer_after(&op->timer, ppn_ms(0));
}

static void report_look(struct vm_snapshot_op *op, const json_t *image)
{
    struct ppn_failure failure;
    if (!json_is_integer(json_object_get(image, "virtual-size"))) {
        (void)ppn_fail(&failure, PPN_ERROR_IO, "QEMU does not describe the VM's disk");
        report(op, &failure);
        return;
    }
    vm_snapshot_plan_saw(&op->plan, image);
    os_timer_after(&op->timer, ppn_ms(0));
}

/* ---- the list ---- */

static void write_work(void *context)
{
    struct write_job *job = context;
    if (job->firmware != VM_SNAPSHOT_FIRMWARE_KEEP &&
        vm_snapshot_copy_firmware(job->directory, &job->subject,
                                  job->firmware == VM_SNAPSHOT_FIRMWARE_RESTORE, &job->failure))
        return;
    job->list.held_bytes = job->list.count > 0 ? vm_layer_used_bytes(job->directory, 0) : 0;
    struct ppn_failure failure;
    if (vm_snapshots_write(job->directory, &job->list, &failure))
        job->failure = failure;
}

static void write_done(void *context, bool cancelled)
{
    struct write_job *job = context;
    struct vm_snapshot_op *op = job->op;
    if (op) {
        struct vm_instance *instance = vm_hold_instance(op->hold);
        if (cancelled)
            (void)ppn_fail(&job->failure, PPN_ERROR_CANCELLED, "ppn-node is stopping");
        if (instance && !job->failure.code)
            instance->snapshot_bytes = job->list.held_bytes;
        op->job = NULL;
        report(op, job->failure.code ? &job->failure : NULL);
    }
    free(job);
}

static enum ppn_error write_list(struct vm_snapshot_op *op, const struct vm_instance *instance,
                                 struct ppn_failure *failure)
{
    struct write_job *job = calloc(1, sizeof(*job));
    if (!job)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    job->op = op;
    job->list = op->plan.list;
    job->subject = op->plan.subject;
    job->firmware = op->plan.firmware;
    memcpy(job->directory, instance->directory, sizeof(job->directory));
    if (os_worker_submit(instance->host->writer, write_work, write_done, job)) {
        free(job);
        return ppn_fail(failure, PPN_ERROR_BUSY, "this node is too busy; try again");
    }
    op->job = job;
    return PPN_OK;
}

/* ---- a guest that is off ---- */

static void on_img(void *context, int exit_code, struct ppn_slice out,
                   const struct ppn_failure *failure)
{
    struct vm_snapshot_op *op = context;
    struct ppn_failure killed;
    op->img = NULL;
    if (failure && failure->code == PPN_ERROR_IO && exit_code < 0) {
        killed = *failure;
        killed.code = PPN_ERROR_CLOSED;
        failure = &killed;
    }
    if (failure || op->plan.action != VM_SNAPSHOT_DO_LOOK) {
        report(op, failure);
        return;
    }
    json_t *image = json_loadb((const char *)out.data, out.size, 0, NULL);
    report_look(op, image);
    json_decref(image);
}

/* No action here reads the guest's data, so neither the base image nor a key is needed. */
static enum ppn_error run_img(struct vm_snapshot_op *op, const struct vm_instance *instance,
                              struct ppn_failure *failure)
{
    char tag[VM_SNAPSHOT_TAG], size[sizeof("18446744073709551615")], path[OS_PATH_MAX];
    vm_snapshot_tag(&op->plan.subject, tag);
    (void)snprintf(size, sizeof(size), "%" PRIu64, facts_of(instance).file_bytes);
    (void)snprintf(path, sizeof(path), "%s/disk.qcow2", instance->directory);
    const char *const arguments[][6] = {
        [VM_SNAPSHOT_DO_LOOK] = {"info", "--output=json", VM_IMG_DISK},
        [VM_SNAPSHOT_DO_REPAIR] = {"check", "-q", "-r", "all", VM_IMG_DISK},
        [VM_SNAPSHOT_DO_CREATE] = {"snapshot", "-c", tag, VM_IMG_DISK},
        [VM_SNAPSHOT_DO_DELETE] = {"snapshot", "-d", tag, VM_IMG_DISK},
        [VM_SNAPSHOT_DO_APPLY] = {"snapshot", "-a", tag, VM_IMG_DISK},
        [VM_SNAPSHOT_DO_GROW] = {"resize", VM_IMG_DISK, size},
    };
    /* A repair opens the file without its snapshots. If it finds a bitmap, it rewrites the header
     * in that state, and all snapshots are lost. So bitmaps are removed first. */
    bool drops =
        op->plan.action == VM_SNAPSHOT_DO_APPLY || op->plan.action == VM_SNAPSHOT_DO_REPAIR;
    struct vm_img_config config = {
        .loop = op->loop,
        .arguments = arguments[op->plan.action],
        .layers = {{path, IMAGE_QCOW2, op->plan.action != VM_SNAPSHOT_DO_LOOK}},
        .layer_count = 1,
        .directory = instance->directory,
        .drop = drops ? VM_IMG_DROP_ALL : VM_IMG_DROP_NONE,
        .timeout = ppn_seconds(DISK_WORK_S),
        .done = on_img,
        .context = op,
    };
    return vm_img_run(&config, &op->img, failure);
}

/* ---- a guest that runs ---- */

static void execute(struct vm_snapshot_op *op, const char *name, json_t *arguments,
                    vm_qmp_reply_fn *done)
{
    vm_qmp_execute(&op->call, op->loop, vm_hold_qmp(op->hold),
                   &(struct vm_qmp_command){.name = name,
                                            .arguments = arguments,
                                            .timeout = ppn_seconds(DISK_WORK_S),
                                            .done = done,
                                            .context = op});
}

static void ignore(void *context, json_t *result, const struct ppn_failure *failure)
{
    (void)context;
    (void)result;
    (void)failure;
}

/* Sends a command without awaiting its answer, so that QEMU runs them back to back. If one of the
 * first two fails, so does the snapshot; the other two are sent again after a crash. */
static void execute_side(struct vm_snapshot_op *op, enum side_call side)
{
    static const char *const names[SIDE_CALLS] = {"blockdev-add", "stop", "cont", "blockdev-del"};
    struct vm_qmp_command command = {
        .name = names[side], .timeout = ppn_seconds(DISK_WORK_S), .done = ignore};
    if (side == ADD_HANDLE)
        command.arguments =
            json_pack("{s:s, s:s, s:s}", "driver", "raw", "node-name", HANDLE_NODE, "file", "disk");
    else if (side == DELETE_HANDLE)
        command.arguments = json_pack("{s:s}", "node-name", HANDLE_NODE);
    vm_qmp_execute(&op->sides[side], op->loop, vm_hold_qmp(op->hold), &command);
}

static const json_t *item_with(const json_t *list, const char *key, const char *text)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *value = json_string_value(json_object_get(json_array_get(list, i), key));
        if (value && strcmp(value, text) == 0)
            return json_array_get(list, i);
    }
    return NULL;
}

static void on_nodes(void *context, json_t *result, const struct ppn_failure *failure)
{
    if (failure)
        report(context, failure);
    else
        report_look(context, json_object_get(item_with(result, "node-name", "disk"), "image"));
}

static void on_changed(void *context, json_t *result, const struct ppn_failure *failure)
{
    (void)result;
    report(context, failure);
}

static void on_frozen(void *context, bool frozen)
{
    static const struct ppn_failure not_frozen = {PPN_ERROR_REFUSED, "the guest is not frozen"};
    report(context, frozen ? NULL : &not_frozen);
}

/* Freezes only if the agent's port is open. Otherwise each snapshot of a guest without an agent
 * would wait for the time-out. */
static void on_ports(void *context, json_t *result, const struct ppn_failure *failure)
{
    struct vm_snapshot_op *op = context;
    struct ppn_failure why;
    const json_t *port = failure ? NULL : item_with(result, "label", "agent");
    if (!json_is_true(json_object_get(port, "frontend-open"))) {
        on_frozen(op, false);
        return;
    }
    if ((op->plan.action == VM_SNAPSHOT_DO_FREEZE ? vm_freeze_begin : vm_freeze_recover)(
            &op->freeze, op->loop, vm_hold_directory(op->hold), on_frozen, op, &why)) {
        ppn_log(PPN_LOG_WARN, "vm-freeze", "%s", why.text);
        on_frozen(op, false);
    }
}

/* Checks for room before a removal: a QEMU that cannot write its new snapshot table forgets the
 * snapshot all the same, while the file keeps it. */
static bool table_fits(const struct vm_snapshot_op *op)
{
    struct os_space space;
    return os_file_space(vm_hold_directory(op->hold), &space, NULL) == PPN_OK &&
           space.free_bytes >> 20 >= TABLE_ROOM_MIB;
}

static void change(struct vm_snapshot_op *op, const char *node)
{
    char tag[VM_SNAPSHOT_TAG];
    PPN_ASSERT(op->plan.action == VM_SNAPSHOT_DO_CREATE ||
               op->plan.action == VM_SNAPSHOT_DO_DELETE);
    vm_snapshot_tag(&op->plan.subject, tag);
    execute(op,
            op->plan.action == VM_SNAPSHOT_DO_CREATE ? "blockdev-snapshot-internal-sync"
                                                     : "blockdev-snapshot-delete-internal-sync",
            json_pack("{s:s, s:s}", "device", node, "name", tag), on_changed);
}

/* During a snapshot QEMU holds back only the requests that pass the named node, and the guest's do
 * not, so the guest is stopped. That also flushes the tables of the qcow2 inside the volume. */
static void change_encrypted(struct vm_snapshot_op *op)
{
    bool creates = op->plan.action == VM_SNAPSHOT_DO_CREATE;
    execute_side(op, ADD_HANDLE);
    if (creates)
        execute_side(op, STOP_GUEST);
    change(op, HANDLE_NODE);
    if (creates)
        execute_side(op, CONTINUE_GUEST);
    execute_side(op, DELETE_HANDLE);
}

static void run_qmp(struct vm_snapshot_op *op, bool encrypted)
{
    enum vm_snapshot_action action = op->plan.action;
    if (encrypted && action == VM_SNAPSHOT_DO_RECOVER)
        execute_side(op, CONTINUE_GUEST);
    if (encrypted && action == VM_SNAPSHOT_DO_LOOK)
        execute_side(op, DELETE_HANDLE);
    if (action == VM_SNAPSHOT_DO_LOOK) {
        execute(op, "query-named-block-nodes", json_pack("{s:b}", "flat", 1), on_nodes);
    } else if (action == VM_SNAPSHOT_DO_FREEZE || action == VM_SNAPSHOT_DO_RECOVER) {
        execute(op, "query-chardev", NULL, on_ports);
    } else if (action == VM_SNAPSHOT_DO_DELETE && !table_fits(op)) {
        struct ppn_failure failure;
        (void)ppn_fail(&failure, PPN_ERROR_NO_SPACE,
                       "the disk of the VM's node is full, and removing a snapshot needs %d MiB "
                       "there; make that room first",
                       TABLE_ROOM_MIB);
        report(op, &failure);
    } else if (encrypted) {
        change_encrypted(op);
    } else {
        change(op, "disk");
    }
}

/* ---- the operation ---- */

void vm_snapshot_abandon(struct vm_snapshot_op *op)
{
    if (!op)
        return;
    os_timer_stop(&op->timer);
    vm_qmp_cancel(&op->call);
    for (enum side_call side = 0; side < SIDE_CALLS; side++)
        vm_qmp_cancel(&op->sides[side]);
    vm_freeze_forget(&op->freeze);
    vm_img_cancel(op->img);
    if (op->job)
        op->job->op = NULL;
    free(op);
}

static void finish(struct vm_snapshot_op *op)
{
    struct vm_snapshot_request request = op->request;
    struct ppn_failure outcome = vm_snapshot_plan_outcome(&op->plan);
    const struct vm_snapshot *own = vm_snapshots_by_id(&op->plan.list, &op->plan.id);
    struct vm_snapshot made = own ? *own : (struct vm_snapshot){0};
    vm_snapshot_abandon(op);
    request.done(request.context, made.state == VM_SNAPSHOT_READY ? &made : NULL,
                 outcome.code ? &outcome : NULL);
}

static void act(struct vm_snapshot_op *op, const struct vm_instance *instance)
{
    struct vm_snapshot_facts facts = facts_of(instance);
    struct ppn_failure failure;
    if (check_not_moving(&instance->vm.record, &op->plan.outcome)) {
        finish(op);
        return;
    }
    switch ((int)vm_snapshot_plan_next(&op->plan, &facts)) {
    case VM_SNAPSHOT_DO_END:
        finish(op);
        return;
    case VM_SNAPSHOT_DO_STOP:
        vm_hold_stop(op->hold, op->request.stop_timeout);
        tell_step(op, "stopping");
        os_timer_after(&op->timer, ppn_ms(CHANGING_LOOK_MS));
        return;
    case VM_SNAPSHOT_DO_WAIT:
        os_timer_after(&op->timer, ppn_seconds(WAIT_S));
        return;
    case VM_SNAPSHOT_DO_WRITE:
        if (write_list(op, instance, &failure))
            report(op, &failure);
        return;
    case VM_SNAPSHOT_DO_THAW:
        if (op->freeze.child)
            vm_freeze_end(&op->freeze, on_frozen);
        else
            on_frozen(op, false);
        return;
    default:
        if (facts.runs)
            run_qmp(op, instance->vm.record.config.demand.encrypted);
        else if (run_img(op, instance, &failure))
            report(op, &failure);
    }
}

static void on_timer(void *context)
{
    struct vm_snapshot_op *op = context;
    enum vm_hold_guest guest = vm_hold_guest(op->hold);
    struct ppn_instant now = os_now(op->loop);
    struct ppn_instant latest =
        ppn_after(ppn_after(op->settled, op->request.stop_timeout), ppn_seconds(CHANGING_S));
    if (guest == VM_HOLD_RUNS || guest == VM_HOLD_OFF) {
        op->settled = PPN_NEVER;
        act(op, vm_hold_instance(op->hold));
    } else if (guest == VM_HOLD_GONE) {
        (void)ppn_fail(&op->plan.outcome, PPN_ERROR_NOT_FOUND, "the VM is no longer on this node");
        finish(op);
    } else if (ppn_due(latest, now)) {
        (void)ppn_fail(&op->plan.outcome, PPN_ERROR_TIMEOUT, "the VM's QEMU does not answer");
        finish(op);
    } else {
        op->settled = ppn_earlier(op->settled, now);
        os_timer_after(&op->timer, ppn_ms(CHANGING_LOOK_MS));
    }
}

/* A list that is damaged is made again from the disk. */
static enum ppn_error read_for_work(const char *directory, struct vm_snapshots *list,
                                    struct ppn_failure *failure)
{
    struct ppn_failure why = {0};
    enum ppn_error error = vm_snapshots_read(directory, list, &why);
    if (!error || error == PPN_ERROR_CORRUPT)
        return PPN_OK;
    return ppn_fail(failure, error, "%s", why.text);
}

enum ppn_error vm_snapshot_begin(struct vm_hold *hold, const struct vm_snapshot_request *request,
                                 struct vm_snapshot_op **out, struct ppn_failure *failure)
{
    struct vm_snapshot_op *op = calloc(1, sizeof(*op));
    if (!op)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    enum ppn_error error = read_for_work(vm_hold_directory(hold), &op->plan.list, failure);
    if (!error && request->verb <= VM_SNAPSHOT_REVERT) {
        if (!ppn_name_valid(request->name))
            error = ppn_fail(failure, PPN_ERROR_INVALID, "the snapshot's name is not valid");
        (void)ppn_text_copy(op->plan.name, sizeof(op->plan.name), request->name);
    }
    if (error) {
        free(op);
        return error;
    }
    op->hold = hold;
    op->loop = vm_hold_loop(hold);
    op->request = *request;
    op->settled = PPN_NEVER;
    op->plan.verb = request->verb;
    op->plan.id = request->id;
    vm_snapshot_plan_begin(&op->plan);
    vm_hold_allow_start(hold, false);
    os_timer_init(&op->timer, op->loop, on_timer, op);
    os_timer_after(&op->timer, ppn_ms(0));
    *out = op;
    return PPN_OK;
}

void vm_snapshot_cancel(struct vm_snapshot_op *op)
{
    op->plan.cancelled = true;
}

static enum ppn_error not_here(struct ppn_failure *failure)
{
    return ppn_fail(failure, PPN_ERROR_NOT_FOUND,
                    "the VM is not on this node, or its record is damaged; see ppn ps");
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
    const struct vm_instance *instance = vm_instance_find(host, id);
    if (!instance || instance->vm.record.removing ||
        instance->vm.record.status.state == PPN_VM_TRASHED)
        return not_here(failure);
    if (instance->vm.hold[0])
        return ppn_fail(failure, PPN_ERROR_BUSY, "%s: %s; try again later",
                        instance->vm.record.config.name, instance->vm.hold);
    struct vm_snapshot_facts facts = facts_of(instance);
    enum ppn_error error = check_not_moving(&instance->vm.record, failure);
    if (!error)
        error = read_for_work(instance->directory, &list, failure);
    return error ? error : vm_snapshot_check(&list, verb, name, &facts, failure);
}

uint64_t vm_host_snapshot_bytes(const struct vm_host *host, const struct ppn_request_id *id)
{
    const struct vm_instance *instance = vm_instance_find(host, id);
    return instance ? instance->snapshot_bytes : 0;
}
