// SPDX-License-Identifier: ISC
#include "app/update_task.h"

#include <inttypes.h>
#include <sodium.h>
#include <string.h>

#include "app/update_scripts.h"
#include "node/membership/time.h"
#include "node/pool/flows.h"
#include "node/vms/spawn/share.h"
#include "node/vms/spawn/spawn.h"
#include "os/os_clock.h"
#include "os/os_file.h"
#include "os/os_random.h"
#include "replica/replicas.h"
#include "vm/core/vm_start.h"
#include "vm/host/vm_snapshot.h"
#include "vm/net/vm_nic.h"

enum {
    POLL_MS = 100,
    AGAIN_S = 3,      /* between two checks, or two tries of a revert without room */
    ANSWER_S = 600,   /* from the guest's start until its check must pass */
    RULES_S = 120,    /* for the firewall to take a change */
    SLOWDOWN = 3,     /* of these times and those of the scripts, without KVM */
    GROWTH_MIB = 2048 /* that an update may write, and that must be free before it begins */
};

/* The ids of an update's two snapshots end in this and one more byte. So the next update knows them,
 * and never removes a person's snapshot of a similar name. */
static const uint8_t id_mark[] = {'u', 'p', 'd', 't'};
enum { ID_MARK_AT = PPN_REQUEST_ID_SIZE - sizeof(id_mark) - 1 };

struct work {
    const struct node_flows *flows;
    struct node_task *task;
    uint32_t slot; /* PPN_VMS_MAX: not known */
    bool app, quotes;
    struct vm_hold *hold;
    struct vm_snapshot_op *op;
    struct os_child *child;
    /* These begin anew with each step. */
    bool begun;
    struct ppn_instant deadline; /* until then a failed script is run again; zero: not set */
};

static enum update_step step_of(const struct work *work)
{
    return node_task_row(work->task);
}

static const struct vm_record *record_of(const struct work *work)
{
    return vm_host_record(work->flows->host, node_task_vm(work->task));
}

static bool is_nightly(const struct work *work)
{
    return json_is_true(json_object_get(node_task_state(work->task), "nightly"));
}

static void poll_soon(const struct work *work)
{
    node_task_repeat(work->task, ppn_ms(POLL_MS));
}

/* ---- from step to step ---- */

static void advance(struct work *work, enum update_event event, const struct ppn_failure *cause)
{
    enum update_step step = step_of(work);
    struct update_state next = update_next(step, event);
    json_t *state = json_deep_copy(node_task_state(work->task));
    struct ppn_failure told;
    if (state == NULL) {
        node_fatal(work->flows->pool, "update", "out of memory");
        return;
    }
    if (event == UPDATE_FAILED) {
        (void)ppn_fail(&told, cause->code, "%s %s %s", node_task_subject(work->task),
                       step == UPDATE_REVERT ? "is left half updated, because its revert failed:"
                       : next.step == UPDATE_REVERT ? "is back as before its update, because"
                                                    : "was not updated, because",
                       cause->text);
        (void)node_task_add_failure(state, &told);
    }
    (void)json_object_set_new(state, "result", json_integer(next.result));
    (void)json_object_set_new(state, "changed", json_boolean(step >= UPDATE_INSTALL));
    work->begun = false;
    work->deadline = (struct ppn_instant){0};
    node_task_step(work->task, &(struct node_task_step){.row = next.step, .state = state});
}

static void fail(struct work *work, enum ppn_error code, const char *cause)
{
    struct ppn_failure failure;
    (void)ppn_fail(&failure, code, "%s", cause);
    advance(work, UPDATE_FAILED, &failure);
}

/* ---- scripts in the guest ---- */

/* Returns whether the step runs again later. */
static bool tries_again(const struct work *work)
{
    bool again =
        work->deadline.ns != 0 && !ppn_due(work->deadline, os_now(work->flows->pool->loop));
    if (again)
        node_task_repeat(work->task, ppn_seconds(AGAIN_S));
    return again;
}

static void make_printable(char *text)
{
    for (; *text != '\0'; text++)
        if (*text < ' ' || *text > '~')
            *text = '?';
}

static void quote(const struct work *work, const char *said)
{
    enum { LINES_MAX = 4, LINE_MAX_BYTES = 200 };
    for (unsigned lines = 0; *said != '\0' && lines < LINES_MAX; lines++) {
        char line[LINE_MAX_BYTES + 1] = "";
        size_t size = strcspn(said, "\n");
        memcpy(line, said, size < LINE_MAX_BYTES ? size : LINE_MAX_BYTES);
        make_printable(line);
        if (size > 0)
            node_task_note(work->task, "The guest said: %s", line);
        said += size + (said[size] == '\n');
    }
}

static void on_script(void *context, const struct os_child_result *result)
{
    struct work *work = context;
    const char *cause = NULL;
    enum update_event event = update_script_event(step_of(work), work->app, result, &cause);
    work->child = NULL;
    if (event == UPDATE_OK && step_of(work) == UPDATE_CLOSE) {
        work->begun = true;
        (void)node_replicas_hurry(work->flows->replicas, node_task_vm(work->task));
        node_task_repeat(work->task, ppn_ms(0));
    } else if (event != UPDATE_FAILED) {
        advance(work, event, NULL);
    } else if (!tries_again(work)) {
        if (work->quotes)
            quote(work, (const char *)result->out.data);
        fail(work, PPN_ERROR_REFUSED, cause);
    }
}

static void run_script(struct work *work)
{
    const struct vm_record *record = record_of(work);
    struct os_loop *loop = work->flows->pool->loop;
    enum update_step step = step_of(work);
    struct vm_command command = update_script(step, work->app);
    uint32_t slowdown = record->kvm ? 1 : SLOWDOWN;
    struct ppn_failure failure = {PPN_ERROR_CONFLICT, "its guest stopped running"};
    struct vm_guest guest;
    enum ppn_error error = failure.code;
    command.timeout_s *= slowdown;
    if (record->status.state == PPN_VM_RUNNING) {
        if (work->deadline.ns == 0 &&
            (step == UPDATE_VERIFY || (step == UPDATE_CHECK && is_nightly(work))))
            work->deadline = ppn_after(os_now(loop), ppn_seconds((int64_t)ANSWER_S * slowdown));
        error = vm_host_guest(work->flows->host, &record->id, &guest, &failure);
    }
    if (error == PPN_OK)
        error = vm_command_run(loop, &guest, &command, on_script, work, &work->child, &failure);
    sodium_memzero(&guest, sizeof(guest));
    if (error != PPN_OK && !(record->want_running && tries_again(work)))
        advance(work, UPDATE_FAILED, &failure);
}

/* The step then runs again, and finds out why it cannot go on. */
static void stop_script(struct work *work)
{
    if (work->child == NULL)
        return;
    os_child_kill(work->child);
    work->child = NULL;
    node_task_repeat(work->task, ppn_ms(0));
}

/* ---- snapshots ---- */

static void on_snapshot(void *context, const struct vm_snapshot *made,
                        const struct ppn_failure *failure)
{
    struct work *work = context;
    enum update_step step = step_of(work);
    work->op = NULL;
    if (failure == NULL && made != NULL && step == UPDATE_REVERT)
        node_task_note(work->task, "What the update left is the snapshot %s.", made->name);
    if (failure != NULL && failure->code == PPN_ERROR_NO_SPACE && step == UPDATE_REVERT) {
        node_task_note(work->task,
                       "The disk of its node is full. This goes on when there is room.");
        node_task_repeat(work->task, ppn_seconds(AGAIN_S));
    } else if (failure == NULL && step == UPDATE_TIDY) {
        node_task_repeat(work->task, ppn_ms(0));
    } else {
        advance(work, failure != NULL ? UPDATE_FAILED : UPDATE_OK, failure);
    }
}

static void on_snapshot_step(void *context, const char *step)
{
    const struct work *work = context;
    node_task_log_step(node_update_kind.name, step, node_task_id(work->task));
}

/* The id is the same after a crash, so each operation has its effect once. */
static struct ppn_request_id snapshot_id(const struct work *work, enum vm_snapshot_verb verb)
{
    struct ppn_request_id id = *node_task_id(work->task);
    (void)!ppn_request_id_parse(node_task_state_text(work->task, "snapshot"), &id);
    memcpy(id.bytes + ID_MARK_AT, id_mark, sizeof(id_mark));
    id.bytes[PPN_REQUEST_ID_SIZE - 1] = (uint8_t)verb;
    return id;
}

static void begin_snapshot(struct work *work, enum vm_snapshot_verb verb, const char *name)
{
    struct ppn_failure failure;
    struct vm_snapshot_request request = {.verb = verb,
                                          .id = snapshot_id(work, verb),
                                          .name = name,
                                          .on_step = on_snapshot_step,
                                          .done = on_snapshot,
                                          .context = work};
    if (vm_snapshot_begin(work->hold, &request, &work->op, &failure) != PPN_OK)
        advance(work, UPDATE_FAILED, &failure);
}

/* Valid until the next call. If the list cannot be read, the next operation says so. */
static struct vm_snapshots *snapshots_of(const struct work *work)
{
    static struct vm_snapshots list;
    if (vm_host_snapshots(work->flows->host, node_task_vm(work->task), &list, NULL) != PPN_OK)
        list.count = 0;
    return &list;
}

/* Returns "" if the update has taken none. */
static const char *snapshot_name(const struct work *work)
{
    struct ppn_request_id id = snapshot_id(work, VM_SNAPSHOT_TAKE);
    const struct vm_snapshot *own = vm_snapshots_by_id(snapshots_of(work), &id);
    return own != NULL ? own->name : "";
}

/* A revert needs room too, after the update has taken its part. */
static enum ppn_error check_room(const struct work *work, struct ppn_failure *failure)
{
    const struct node_flows *flows = work->flows;
    const struct vm_record *record = record_of(work);
    uint64_t disk_bytes = record->config.demand.disk_bytes, needed = (uint64_t)GROWTH_MIB << 20;
    struct node_share_ask ask = {.member = is_nightly(work) ? &record->ownership.assignment.owner
                                                            : node_task_asker(work->task),
                                 .vm = &record->id,
                                 .wanted.disk_bytes = 2 * disk_bytes,
                                 .starts = true};
    char why[PPN_REASON_MAX + 1];
    struct os_space space;
    if (!node_share_fits(flows->pool, flows->host, node_spawn_core(flows->spawn), &ask, why))
        return ppn_fail(failure, PPN_ERROR_REFUSED, "there is no room for a snapshot: %s", why);
    if (os_file_space(vm_hold_directory(work->hold), &space, failure) != PPN_OK)
        return failure->code;
    needed = (disk_bytes < needed ? disk_bytes : needed) + 2 * vm_room_bytes(space.total_bytes);
    if (space.free_bytes < needed)
        return ppn_fail(failure, PPN_ERROR_NO_SPACE,
                        "the disk of %s needs %" PRIu64 " MiB free for that; move a VM away",
                        flows->pool->name, needed >> 20);
    return PPN_OK;
}

/* ---- the steps ---- */

static void tidy(struct work *work)
{
    const struct vm_snapshots *list = snapshots_of(work);
    struct ppn_failure failure;
    for (uint32_t i = 0; i < list->count; i++) {
        if (memcmp(list->all[i].id.bytes + ID_MARK_AT, id_mark, sizeof(id_mark)) == 0) {
            begin_snapshot(work, VM_SNAPSHOT_REMOVE, list->all[i].name);
            return;
        }
    }
    enum ppn_error error = check_room(work, &failure);
    vm_hold_release(work->hold); /* the replica must catch up in the next step */
    work->hold = NULL;
    advance(work, error != PPN_OK ? UPDATE_FAILED : UPDATE_OK, &failure);
}

static bool ports_are_closed(const struct work *work)
{
    return vm_nic_ports_closed(vm_host_nic(work->flows->host), work->slot);
}

static void flush(struct work *work)
{
    char warning[NODE_REPLICAS_WARNING_MAX + 1];
    if (!work->begun && ports_are_closed(work))
        run_script(work);
    else if (!work->begun && node_task_waited(work->task, ppn_seconds(RULES_S)))
        fail(work, PPN_ERROR_TIMEOUT, "its ports cannot be closed; see ppn status");
    else if (work->begun &&
             node_replicas_await(work->flows->replicas, node_task_vm(work->task), warning))
        advance(work, UPDATE_OK, NULL);
    else
        poll_soon(work);
}

static void take_snapshot(struct work *work)
{
    char name[PPN_NAME_MAX + 1];
    (void)ppn_text_copy(name, sizeof(name), snapshot_name(work));
    if (name[0] == '\0')
        vm_snapshots_free_name(snapshots_of(work), "before-update", name);
    begin_snapshot(work, VM_SNAPSHOT_TAKE, name);
}

static void shut_down(struct work *work)
{
    vm_hold_stop(work->hold, ppn_seconds(0));
    if (vm_hold_guest(work->hold) == VM_HOLD_OFF)
        advance(work, UPDATE_OK, NULL);
    else
        poll_soon(work);
}

/* Lets a guest start that crashed or went off by itself, or that shut down while the daemon was
 * away. Such a stop has a reason, which a person's `ppn kill` has not. False: ask again. */
static bool want_running(const struct work *work)
{
    const struct vm_record *record = record_of(work);
    return record->want_running || record->status.reason[0] == '\0' ||
           vm_host_want(work->flows->host, &record->id) != PPN_ERROR_BUSY;
}

static void verify(struct work *work)
{
    if (!work->begun && vm_hold_guest(work->hold) != VM_HOLD_CHANGING && want_running(work)) {
        work->begun = true;
        vm_hold_allow_start(work->hold, true);
    }
    /* A guest that waits for its key or for memory uses up none of its time. */
    const struct vm_record *record = record_of(work);
    if (!work->begun ||
        (work->deadline.ns == 0 && record->want_running && record->status.state != PPN_VM_RUNNING))
        poll_soon(work);
    else
        run_script(work);
}

static void revert(struct work *work)
{
    const char *name = snapshot_name(work);
    vm_hold_kill(work->hold); /* a broken or paused guest would not shut down */
    if (vm_hold_guest(work->hold) != VM_HOLD_OFF)
        poll_soon(work);
    else if (name[0] == '\0')
        fail(work, PPN_ERROR_NOT_FOUND, "its snapshot is gone; see ppn snapshots");
    else
        begin_snapshot(work, VM_SNAPSHOT_REVERT, name);
}

/* Returns false if it must be called again. */
static bool store_result(const struct work *work, enum ppn_update_result result, bool changed,
                         const struct ppn_failure *failure)
{
    struct vm_host *host = work->flows->host;
    const struct ppn_request_id *vm = node_task_vm(work->task);
    struct ppn_last_update last = {.unix_ms = node_time_now(work->flows->time).unix_ms,
                                   .result = result};
    if (result != PPN_UPDATE_DONE)
        (void)ppn_text_copy(last.note, sizeof(last.note), failure->text);
    make_printable(last.note);
    /* A guest on a half reverted disk could also damage the snapshots. */
    if (changed && result == PPN_UPDATE_FAILED && failure->code == PPN_ERROR_CORRUPT) {
        if (vm_host_kill(host, vm) == PPN_ERROR_BUSY)
            return false;
    } else if (changed && result != PPN_UPDATE_DONE && !want_running(work)) {
        return false;
    }
    /* Who asks for an update that never begins needs no alert. */
    if (changed || result == PPN_UPDATE_DONE || is_nightly(work))
        vm_host_set_last_update(host, vm, &last);
    return true;
}

static void finish(struct work *work)
{
    const json_t *state = node_task_state(work->task);
    const char *vm = node_task_subject(work->task);
    json_int_t result = json_integer_value(json_object_get(state, "result"));
    bool changed = json_is_true(json_object_get(state, "changed"));
    struct ppn_failure failure;
    node_task_read_failure(work->task, "the update failed", &failure);
    if (result != PPN_UPDATE_DONE && result != PPN_UPDATE_REVERTED)
        result = PPN_UPDATE_FAILED;
    if (!work->begun)
        work->begun = store_result(work, (enum ppn_update_result)result, changed, &failure);
    if (!work->begun || !vm_host_written(work->flows->host, node_task_vm(work->task)) ||
        (ports_are_closed(work) && !node_task_waited(work->task, ppn_seconds(RULES_S)))) {
        poll_soon(work);
    } else if (result != PPN_UPDATE_DONE) {
        node_task_end(work->task, &failure, NULL);
    } else {
        json_t *message = changed
                              ? json_sprintf("%s is updated. Its state before is the snapshot %s.",
                                             vm, snapshot_name(work))
                              : json_sprintf("%s is up to date.", vm);
        node_task_end(work->task, NULL,
                      json_pack("{s:o, s:b}", "message", message, "changed", changed));
    }
}

static void on_guest(void *context)
{
    struct work *work = context;
    enum vm_hold_guest guest = vm_hold_guest(work->hold);
    if (guest == VM_HOLD_OFF || guest == VM_HOLD_GONE)
        stop_script(work);
}

/* It runs again and again within a step. A resumed task runs it before the loop does, so the first
 * rules of the firewall have the ports closed, and no increment or guest has begun. */
static void run_step(void *context)
{
    static void (*const actions[UPDATE_STEPS])(struct work *) = {[UPDATE_CHECK] = run_script,
                                                                 [UPDATE_FETCH] = run_script,
                                                                 [UPDATE_TIDY] = tidy,
                                                                 [UPDATE_CLOSE] = flush,
                                                                 [UPDATE_SNAPSHOT] = take_snapshot,
                                                                 [UPDATE_INSTALL] = run_script,
                                                                 [UPDATE_REBOOT] = shut_down,
                                                                 [UPDATE_VERIFY] = verify,
                                                                 [UPDATE_REVERT] = revert,
                                                                 [UPDATE_OPEN] = finish};
    struct work *work = context;
    struct vm_host *host = work->flows->host;
    const struct vm_record *record = record_of(work);
    enum update_step step = step_of(work);
    bool resumed = node_task_resumed(work->task), cancelled = node_task_cancelling(work->task);
    bool gone = record == NULL || record->removing || record->status.state == PPN_VM_TRASHED;
    bool holds = resumed || step == UPDATE_TIDY || update_pauses_increments(step);
    struct ppn_failure failure;
    if (work->slot < PPN_VMS_MAX)
        vm_nic_close_ports(vm_host_nic(host), work->slot, !gone && update_closes_ports(step),
                           VM_COMMAND_GID);
    if (gone) {
        (void)ppn_fail(&failure, PPN_ERROR_NOT_FOUND, "VM %s is no longer on this node",
                       node_task_subject(work->task));
        node_task_end(work->task, &failure, NULL);
        return;
    }
    if (holds && work->hold == NULL)
        (void)!vm_hold_take(host, &record->id, "it is being updated", on_guest, work, &work->hold,
                            &failure);
    if (work->hold != NULL && update_pauses_increments(step))
        vm_hold_pause_increments(work->hold);
    if (holds && work->hold == NULL)
        poll_soon(work); /* its disk is being grown */
    else if (update_gives_up(step, resumed, cancelled))
        fail(work, cancelled ? PPN_ERROR_CANCELLED : PPN_ERROR_CLOSED,
             cancelled ? "the update was cancelled"
                       : "its machine or ppn-node restarted meanwhile");
    else
        actions[step](work);
}

/* No step is a point of no return, because a cancelled update must get to the last two as well. */
#define STEP(name, text) {name, text, .run = run_step, .retry = true}
static const struct node_step_row steps[UPDATE_STEPS] = {
    [UPDATE_CHECK] = STEP("check", "Checking that it answers"),
    [UPDATE_FETCH] = STEP("fetch", "Fetching the packages"),
    [UPDATE_TIDY] = STEP("tidy", "Removing the snapshots of the last update"),
    [UPDATE_CLOSE] = STEP("close", "Closing its ports"),
    [UPDATE_SNAPSHOT] = STEP("snapshot", "Taking a snapshot"),
    [UPDATE_INSTALL] = STEP("install", "Installing the update"),
    [UPDATE_REBOOT] = STEP("reboot", "Restarting it"),
    [UPDATE_VERIFY] = STEP("verify", "Waiting until it answers"),
    [UPDATE_REVERT] = STEP("revert", "Reverting to the snapshot"),
    [UPDATE_OPEN] = STEP("open", "Leaving its ports open"),
};

static bool open_work(void *context, struct node_task *task, void *flows)
{
    struct work *work = context;
    *work = (struct work){.flows = flows, .task = task, .slot = PPN_VMS_MAX};
    const struct vm_record *record = record_of(work);
    if (record != NULL) {
        work->slot = record->slot;
        work->app = record->config.demand.app.name[0] != '\0';
        work->quotes = !record->config.demand.encrypted; /* tasks are stored in the clear */
    }
    return true;
}

static void cancel(void *context)
{
    struct work *work = context;
    if (work->op != NULL && step_of(work) != UPDATE_REVERT)
        vm_snapshot_cancel(work->op);
    stop_script(work);
}

/* The ports stay as they are, since this is also called when the daemon stops. */
static void close_work(void *context)
{
    struct work *work = context;
    os_child_kill(work->child);
    vm_snapshot_abandon(work->op);
    vm_hold_release(work->hold);
}

const struct node_task_kind node_update_kind = {.name = "update",
                                                .version = 1,
                                                .replicated = true,
                                                .steps = steps,
                                                .step_count = UPDATE_STEPS,
                                                .work_size = sizeof(struct work),
                                                .open_work = open_work,
                                                .resumes_at_once = true,
                                                .on_cancel = cancel,
                                                .close_work = close_work};

struct node_task_step node_update_first_step(bool nightly)
{
    uint8_t random[10];
    char snapshot[PPN_UUID_TEXT];
    os_random_bytes(random, sizeof(random));
    struct ppn_request_id id = ppn_request_id_make(os_clock_wall().unix_ms, random);
    ppn_request_id_text(&id, snapshot);
    return (struct node_task_step){
        .row = UPDATE_CHECK,
        .state = json_pack("{s:s, s:b}", "snapshot", snapshot, "nightly", nightly)};
}
