// SPDX-License-Identifier: ISC
#include "services/change/snapshot_task.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/json.h"
#include "lib/os/os_file.h"
#include "node/pool/flows.h"
#include "services/backup/restore/restore_fetch.h"
#include "services/replica/recovery_fetch.h"
#include "services/replica/recovery_unpin.h"
#include "vm/host/vm_host.h"

enum { START_S = 30 }; /* a revert waits this long for its guest to run again */

enum step { BEGUN, FAILED, FETCH, FETCH_POINT, STEPS };

struct work {
    struct node_task *task;
    const struct node_flows *flows;
    struct vm_host *host;
    struct vm_hold *hold;
    struct vm_snapshot_op *op;
    enum vm_snapshot_verb verb;
    char name[PPN_NAME_MAX + 1];
    bool ran, awaits_guest;
    const char *step; /* the last step that was logged */
    struct vm_snapshot made;
    bool restores;
    char folder[OS_PATH_MAX]; /* contains the fetched files */
    struct node_restore_fetch fetch;
    struct node_recovery_fetch *point_fetch;
    struct node_recovery_unpin *unpin;
};

static bool runs(const struct ppn_vm_info *vm)
{
    return vm->status.state == PPN_VM_RUNNING || vm->status.state == PPN_VM_STARTING;
}

static bool restores_point(const struct work *work)
{
    return node_task_kind_of(work->task) == &node_restore_point_kind;
}

static void end(struct work *work, const struct ppn_failure *failure, json_t *result)
{
    if (work->restores)
        (void)!os_delete(work->folder, NULL); /* if this fails, the folder is deleted with the VM */
    node_task_end(work->task, failure, result);
}

static void fail(void *work, const struct ppn_failure *failure)
{
    end(work, failure, NULL);
}

json_t *node_snapshot_json(const struct vm_snapshot *snapshot)
{
    char id[PPN_UUID_TEXT];
    ppn_request_id_text(&snapshot->id, id);
    json_t *shown = json_pack("{s:s, s:s, s:I, s:s}", "name", snapshot->name, "id", id,
                              "created_unix_ms", (json_int_t)snapshot->created_unix_ms, "guest",
                              vm_snapshot_guest_name(snapshot->guest));
    if (snapshot->vm_name[0])
        (void)json_object_set_new(shown, "vm",
                                  json_pack("{s:s, s:I, s:I, s:I}", "name", snapshot->vm_name,
                                            "memory_bytes", (json_int_t)snapshot->memory_bytes,
                                            "disk_bytes", (json_int_t)snapshot->disk_bytes, "vcpus",
                                            (json_int_t)snapshot->vcpus));
    return shown;
}

struct node_task_step node_snapshot_first_step(enum vm_snapshot_verb verb,
                                               const struct ppn_vm_info *vm, const char *name,
                                               uint32_t grace_seconds,
                                               char text[static NODE_SNAPSHOT_TEXT])
{
    if (verb == VM_SNAPSHOT_REVERT)
        (void)snprintf(text, NODE_SNAPSHOT_TEXT, "Reverting %s to %s", vm->config.name, name);
    else
        (void)snprintf(text, NODE_SNAPSHOT_TEXT, "%s the snapshot %s of %s",
                       verb == VM_SNAPSHOT_TAKE ? "Taking" : "Removing", name, vm->config.name);
    return (struct node_task_step){.row = BEGUN,
                                   .text = text,
                                   .state =
                                       json_pack("{s:s, s:I, s:b}", "name", name, "grace_seconds",
                                                 (json_int_t)grace_seconds, "ran", runs(vm))};
}

struct node_task_step node_restore_into_first_step(const char *destination, const char *backup,
                                                   uint32_t grace_seconds)
{
    return (struct node_task_step){.row = FETCH,
                                   .state = json_pack("{s:s, s:s, s:I}", "place", destination,
                                                      "backup", backup, "grace_seconds",
                                                      (json_int_t)grace_seconds)};
}

struct node_task_step node_restore_point_first_step(const struct ppn_vm_info *vm, const char *point,
                                                    const struct ppn_node_id *target,
                                                    uint32_t grace_seconds)
{
    return (struct node_task_step){
        .row = FETCH_POINT,
        .state = json_pack("{s:s, s:o, s:I, s:b}", "name", point, "holder",
                           ppn_json_hex(target->bytes, sizeof(target->bytes)), "grace_seconds",
                           (json_int_t)grace_seconds, "ran", runs(vm))};
}

/* Describes the reverted VM's current state, as the end of a sentence. */
static void describe_guest(const struct work *work, char *text, size_t capacity)
{
    const struct vm_record *record = vm_hold_record(work->hold);
    if (vm_hold_guest(work->hold) == VM_HOLD_RUNS)
        (void)snprintf(text, capacity, ", and is running again");
    else if (record != NULL && record->want_running)
        (void)snprintf(text, capacity, ", and is waiting to start");
}

static void report_success(void *context)
{
    static const char *const guests[] = {
        [VM_SNAPSHOT_RUNNING] = (". Its file systems are in the same state as after a power cut; "
                                 "install qemu-guest-agent in the guest to freeze them first"),
        [VM_SNAPSHOT_FROZEN] = ", with frozen file systems",
        [VM_SNAPSHOT_STOPPED] = ""};
    struct work *work = context;
    const char *vm = node_task_subject(work->task);
    char guest[32] = "";
    json_t *message = NULL;
    describe_guest(work, guest, sizeof(guest));
    if (work->verb == VM_SNAPSHOT_TAKE)
        message =
            json_sprintf("%s has the snapshot %s%s.", vm, work->name, guests[work->made.guest]);
    else if (work->verb == VM_SNAPSHOT_REMOVE)
        message = json_sprintf("The snapshot %s of %s was removed.", work->name, vm);
    else if (work->restores)
        message = json_sprintf("%s is restored%s. Its previous state is in the snapshot %s.", vm,
                               guest, work->made.name);
    else
        message = json_sprintf("%s was reverted to %s%s. Its previous state is in the snapshot %s.",
                               vm, work->name, guest, work->made.name);
    end(work, NULL,
        json_pack("{s:o, s:O*, s:o*}", "message", message, "damage",
                  json_object_get(node_task_state(work->task), "damage"), "snapshot",
                  work->made.name[0] ? node_snapshot_json(&work->made) : NULL));
}

/* A recovery point stays pinned until the user makes a decision, and restoring it is such a
 * decision. */
static void succeed(void *context)
{
    struct work *work = context;
    struct ppn_node_id target;
    if (restores_point(work) && work->unpin == NULL &&
        ppn_unhex(node_task_state_text(work->task, "holder"), target.bytes, PPN_ID_SIZE) == PPN_OK)
        work->unpin = node_recovery_unpin_begin(work->flows, node_task_vm(work->task), &target,
                                                work->name, report_success, work);
    if (work->unpin == NULL)
        report_success(work);
}

static void on_guest(void *context)
{
    struct work *work = context;
    if (work->awaits_guest && vm_hold_guest(work->hold) == VM_HOLD_RUNS)
        succeed(work);
}

/* Starts the guest if a restarted daemon left it off during a revert, not knowing why it had
 * stopped. In that case the VM's status has a reason. After a user's `ppn kill` it has none. */
static void let_run(struct work *work)
{
    const struct vm_record *record = vm_hold_record(work->hold);
    const struct ppn_request_id *vm = node_task_vm(work->task);
    struct ppn_failure why = {0};
    vm_hold_allow_start(work->hold, true);
    if (record != NULL && node_task_resumed(work->task) && work->ran &&
        record->status.state == PPN_VM_STOPPED && record->status.reason[0] &&
        vm_host_room(work->host, vm, &why))
        (void)!vm_host_start(work->host, vm);
}

static void end_failed_revert(void *context)
{
    struct work *work = context;
    struct ppn_failure stored;
    node_task_read_failure(work->task, "the revert failed", &stored);
    if (stored.code == PPN_ERROR_CORRUPT) /* the guest's writes could also damage the snapshots */
        (void)!vm_host_kill(work->host, node_task_vm(work->task));
    else if (work->hold != NULL) /* a task that is resumed at this step has no hold */
        let_run(work);
    if (work->restores && stored.code != PPN_ERROR_CORRUPT)
        node_task_note(work->task, "%s is unchanged.", node_task_subject(work->task));
    fail(work, &stored);
}

static void on_done(void *context, const struct vm_snapshot *made,
                    const struct ppn_failure *failure)
{
    struct work *work = context;
    work->op = NULL;
    if (made != NULL)
        work->made = *made;
    if (failure != NULL && work->verb == VM_SNAPSHOT_REVERT && made != NULL) {
        json_t *state = node_task_add_failure(json_object(), failure);
        node_task_step(work->task, &(struct node_task_step){.row = FAILED, .state = state});
        return;
    }
    if (work->verb == VM_SNAPSHOT_REVERT)
        let_run(work);
    const struct vm_record *record = vm_hold_record(work->hold);
    work->awaits_guest = failure == NULL && work->verb == VM_SNAPSHOT_REVERT && record != NULL &&
                         record->want_running && vm_hold_guest(work->hold) != VM_HOLD_RUNS;
    if (failure != NULL)
        fail(work, failure);
    else if (work->awaits_guest)
        node_task_after(work->task, ppn_seconds(START_S), succeed);
    else
        succeed(work);
}

static void on_step(void *context, const char *step)
{
    struct work *work = context;
    if (work->step != NULL && strcmp(work->step, step) == 0)
        return;
    work->step = step;
    if (strcmp(step, "stopping") == 0)
        node_task_note(work->task, "Shutting down %s first.", node_task_subject(work->task));
    if (strcmp(step, "waiting-for-room") == 0)
        node_task_note(
            work->task,
            "The disk of the VM's machine is full. The task continues when space is available.");
    node_task_log_step(node_task_kind_name(work->task), step, node_task_id(work->task));
}

static enum ppn_error hold_vm(struct work *work, const char *why, struct ppn_failure *failure)
{
    if (work->hold != NULL)
        return PPN_OK;
    return vm_hold_take(work->host, node_task_vm(work->task), why, on_guest, work, &work->hold,
                        failure);
}

static void begin(void *context)
{
    static const char *const reasons[] = {
        [VM_SNAPSHOT_TAKE] = "a snapshot of it is being taken",
        [VM_SNAPSHOT_REMOVE] = "a snapshot of it is being removed",
        [VM_SNAPSHOT_REVERT] = "it is being reverted to a snapshot"};
    struct work *work = context;
    const json_t *state = node_task_state(work->task);
    uint32_t grace_seconds = (uint32_t)json_integer_value(json_object_get(state, "grace_seconds"));
    struct ppn_failure failure;
    struct vm_snapshot_request request = {.verb = work->verb,
                                          .id = *node_task_id(work->task),
                                          .name = work->restores ? NULL : work->name,
                                          .stop_timeout = ppn_seconds(grace_seconds),
                                          .has_changes = restores_point(work),
                                          .on_step = on_step,
                                          .done = on_done,
                                          .context = work};
    const char *why = work->restores ? "it is being restored" : reasons[work->verb];
    if (hold_vm(work, why, &failure) != PPN_OK ||
        vm_snapshot_begin(work->hold, &request, &work->op, &failure) != PPN_OK)
        fail(work, &failure);
}

static void on_fetch_progress(void *context, uint64_t done_bytes, uint64_t total_bytes)
{
    const struct work *work = context;
    node_task_progress(work->task, done_bytes, total_bytes);
}

static void on_fetched(void *context, const struct ppn_failure *failure)
{
    struct work *work = context;
    struct ppn_vm_info vm;
    if (failure != NULL) {
        fail(work, failure);
    } else {
        json_t *state = json_deep_copy(node_task_state(work->task));
        work->ran = vm_host_find(work->host, node_task_vm(work->task), &vm) && runs(&vm);
        if (work->fetch.damage != NULL)
            (void)json_object_set(state, "damage", work->fetch.damage);
        (void)json_object_set_new(state, "ran", json_boolean(work->ran));
        node_task_step(work->task, &(struct node_task_step){BEGUN, "Replacing the disk", state});
    }
}

static void fetch(void *context)
{
    struct work *work = context;
    struct ppn_vm_info vm;
    if (!vm_host_find(work->host, node_task_vm(work->task), &vm)) {
        fail(work, &PPN_FAILURE(PPN_ERROR_NOT_FOUND, "the VM is no longer on this node"));
        return;
    }
    work->fetch =
        (struct node_restore_fetch){.backups = work->flows->backups,
                                    .vm = vm.id,
                                    .config = vm.config,
                                    .destination = node_task_state_text(work->task, "place"),
                                    .backup = node_task_state_text(work->task, "backup"),
                                    .folder = work->folder,
                                    .context = work,
                                    .done = on_fetched};
    work->fetch.task = work->task;
    work->fetch.accept_damage = ppn_json_flag(node_task_state(work->task), "accept_damage");
    node_restore_fetch_begin(&work->fetch);
}

/* A task is resumed before the host has read its VMs. */
static void fetch_soon(void *context)
{
    const struct work *work = context;
    node_task_after(work->task, ppn_ms(0), fetch);
}

static void on_point_fetched(void *context, const struct ppn_failure *failure)
{
    struct work *work = context;
    if (failure != NULL) {
        let_run(work);
        fail(work, failure);
        return;
    }

    node_recovery_fetch_close(work->point_fetch);
    work->point_fetch = NULL;
    node_task_step(work->task, &(struct node_task_step){BEGUN, "Replacing the disk", NULL});
}

/* The hold continues into the next step, because the fetched differences fit only this disk. */
static void fetch_point(void *context)
{
    struct work *work = context;
    const json_t *state = node_task_state(work->task);
    struct ppn_failure failure;
    if (hold_vm(work, "it is being restored", &failure) != PPN_OK) {
        fail(work, &failure);
        return;
    }

    struct node_recovery_fetch_config config = {
        .flows = work->flows,
        .hold = work->hold,
        .vm = *node_task_vm(work->task),
        .point = work->name,
        .stop_timeout = ppn_seconds((uint32_t)ppn_json_count(state, "grace_seconds")),
        .context = work,
        .progress = on_fetch_progress,
        .done = on_point_fetched};
    if (ppn_unhex(ppn_json_text(state, "holder"), config.target.bytes, PPN_ID_SIZE) != PPN_OK) {
        fail(work, &PPN_FAILURE(PPN_ERROR_CORRUPT, "the stored task is damaged"));
        return;
    }

    work->point_fetch = node_recovery_fetch_begin(&config);
    if (!work->point_fetch)
        fail(work, &PPN_FAILURE(PPN_ERROR_NO_MEMORY, "out of memory"));
}

static const struct node_step_row steps[STEPS] = {
    [BEGUN] = {"begun", .run = begin},
    [FAILED] = {"failed", .run = end_failed_revert, .retry = true},
    [FETCH] = {"fetch", "Fetching the backup", .run = fetch_soon},
    [FETCH_POINT] = {"fetch-point", "Stopping the VM and fetching the blocks that differ",
                     .run = fetch_point},
};

static bool open_work(void *context, struct node_task *task, void *flows)
{
    struct work *work = context;
    const char *kind = node_task_kind_name(task);
    char vm[PPN_UUID_TEXT];
    work->task = task;
    work->flows = flows;
    work->host = work->flows->host;
    work->verb = strcmp(kind, "snapshot") == 0      ? VM_SNAPSHOT_TAKE
                 : strcmp(kind, "snapshot-rm") == 0 ? VM_SNAPSHOT_REMOVE
                                                    : VM_SNAPSHOT_REVERT;
    work->restores = strcmp(kind, node_restore_into_kind.name) == 0 || restores_point(work);
    ppn_request_id_text(node_task_vm(task), vm);
    (void)snprintf(work->folder, sizeof(work->folder), "%s/vms/%s/" VM_FETCHED_FOLDER,
                   work->flows->pool->options.state_dir, vm);
    work->ran = ppn_json_flag(node_task_state(task), "ran");
    (void)ppn_text_copy(work->name, sizeof(work->name), node_task_state_text(task, "name"));
    return true;
}

static void cancel(void *context)
{
    struct work *work = context;
    if (node_task_row(work->task) == FETCH) {
        node_restore_fetch_cancel(&work->fetch);
        fail(work, &PPN_FAILURE(PPN_ERROR_CANCELLED, "it was cancelled"));
    } else if (work->point_fetch != NULL) {
        on_point_fetched(work, &PPN_FAILURE(PPN_ERROR_CANCELLED, "it was cancelled"));
    } else if (work->op != NULL) {
        vm_snapshot_cancel(work->op);
    }
}

static void close_work(void *context)
{
    struct work *work = context;
    node_restore_fetch_cancel(&work->fetch);
    node_recovery_fetch_close(work->point_fetch);
    node_recovery_unpin_close(work->unpin);
    vm_snapshot_abandon(work->op);
    vm_hold_release(work->hold);
}

#define KIND(word, verb)                                                                           \
    {.name = (word),                                                                               \
     .version = 1,                                                                                 \
     .replicated = (verb) == VM_SNAPSHOT_REVERT,                                                   \
     .adds_snapshots = (verb) != VM_SNAPSHOT_REMOVE,                                               \
     .removes_snapshots = (verb) == VM_SNAPSHOT_REMOVE,                                            \
     .steps = steps,                                                                               \
     .step_count = STEPS,                                                                          \
     .work_size = sizeof(struct work),                                                             \
     .open_work = open_work,                                                                       \
     .resumes_at_once = true,                                                                      \
     .on_failure = fail,                                                                           \
     .on_cancel = cancel,                                                                          \
     .close_work = close_work}
const struct node_task_kind node_snapshot_kinds[] = {
    [VM_SNAPSHOT_TAKE] = KIND("snapshot", VM_SNAPSHOT_TAKE),
    [VM_SNAPSHOT_REMOVE] = KIND("snapshot-rm", VM_SNAPSHOT_REMOVE),
    [VM_SNAPSHOT_REVERT] = KIND("revert", VM_SNAPSHOT_REVERT)};
const struct node_task_kind node_restore_into_kind = KIND("restore-into", VM_SNAPSHOT_REVERT);
const struct node_task_kind node_restore_point_kind = KIND("restore-point", VM_SNAPSHOT_REVERT);
