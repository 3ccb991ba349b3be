// SPDX-License-Identifier: ISC

/* The steps of an update that remove, take and revert to its snapshots. */

#include <inttypes.h>
#include <sodium.h>

#include "lib/base/step.h"
#include "lib/model/disk_layout.h"
#include "lib/model/space.h"
#include "lib/os/os_file.h"
#include "lib/os/os_space.h"
#include "node/vms/spawn/share.h"
#include "node/vms/spawn/spawn.h"
#include "services/app/update_work.h"
#include "services/replica/replicas.h"
#include "vm/disk/vm_update_snapshots.h"
#include "vm/host/control/vm_write_log.h"
#include "vm/host/instance/vm_instance.h"
#include "vm/host/space/vm_trash_use.h"

static void enter_phase(struct update_work *work, enum update_phase phase)
{
    work->phase = phase;
    node_task_repeat(work->task, ppn_ms(0));
}

static void on_snapshot(void *context, const struct vm_snapshot *made,
                        const struct ppn_failure *failure)
{
    struct update_work *work = context;
    enum update_step step = update_step_of(work);
    work->op = NULL;
    if (failure == NULL && made != NULL && step == UPDATE_REVERT)
        node_task_note(work->task, "The state after the update was saved as the snapshot %s.",
                       made->name);
    if (failure != NULL && failure->code == PPN_ERROR_NO_SPACE && step == UPDATE_REVERT) {
        node_task_note(
            work->task,
            "The disk of its machine is full. The update continues when there is free space.");
        node_task_repeat(work->task, ppn_seconds(UPDATE_AGAIN_S));
    } else if (failure == NULL && step == UPDATE_TIDY) {
        node_task_repeat(work->task, ppn_ms(0));
    } else if (failure == NULL && step == UPDATE_SNAPSHOT && !node_task_resumed(work->task)) {
        enter_phase(work, UPDATE_ENDING_LOG);
    } else {
        update_advance(work, failure != NULL ? UPDATE_FAILED : UPDATE_OK, failure);
    }
}

static void on_snapshot_step(void *context, const char *step)
{
    const struct update_work *work = context;
    node_task_log_step(node_task_kind_name(work->task), step, node_task_id(work->task));
}

/* The id is the same after a crash, so each operation takes effect only once. It is a hash, because
 * the ids of two tasks may differ only in the bytes that the mark overwrites. */
struct ppn_request_id update_snapshot_id(const struct update_work *work, enum vm_snapshot_verb verb)
{
    struct ppn_request_id id;
    (void)crypto_generichash(id.bytes, sizeof(id.bytes), node_task_id(work->task)->bytes,
                             PPN_REQUEST_ID_SIZE, NULL, 0);
    vm_update_snapshot_mark(&id, verb);
    return id;
}

static void begin_snapshot(struct update_work *work, enum vm_snapshot_verb verb, const char *name)
{
    struct ppn_failure failure;
    struct vm_snapshot_request request = {.verb = verb,
                                          .id = update_snapshot_id(work, verb),
                                          .name = name,
                                          .on_step = on_snapshot_step,
                                          .done = on_snapshot,
                                          .context = work};
    if (vm_snapshot_begin(work->hold, &request, &work->op, &failure) != PPN_OK)
        update_advance(work, UPDATE_FAILED, &failure);
}

/* The result is valid until the next call. If the list cannot be read, it is empty here, and the
 * next snapshot operation reports the error. */
static struct vm_snapshots *snapshots_of(const struct update_work *work)
{
    static struct vm_snapshots list;
    if (vm_host_snapshots(work->flows->host, node_task_vm(work->task), &list, NULL) != PPN_OK)
        list.count = 0;
    return &list;
}

const char *update_snapshot_name(const struct update_work *work)
{
    struct ppn_request_id id = update_snapshot_id(work, VM_SNAPSHOT_TAKE);
    const struct vm_snapshot *own = vm_snapshots_by_id(snapshots_of(work), &id);
    return own != NULL ? own->name : "";
}

/* A revert needs disk space too, in addition to what the update has used. */
static enum ppn_error check_free_space(const struct update_work *work, struct ppn_failure *failure)
{
    const struct node_flows *flows = work->flows;
    const struct vm_record *record = update_record(work);
    uint64_t disk_bytes = ppn_disks_total_bytes(&record->config.demand);
    uint64_t needed = vm_update_growth_bytes(disk_bytes);
    struct node_share_ask ask = {.member = update_is_nightly(work)
                                               ? &record->ownership.assignment.owner
                                               : node_task_asker(work->task),
                                 .vm = &record->id,
                                 .wanted.disk_bytes = disk_bytes + needed,
                                 .starts = true};
    struct ppn_failure why = {0};
    if (!node_share_fits(flows->pool, flows->host, node_spawn_core(flows->spawn), &ask, &why))
        return ppn_fail_with(failure, PPN_ERROR_REFUSED, why.advice,
                             "there is not enough space for a snapshot: %s", why.text);
    struct ppn_disk_figures space = os_space_at(vm_hold_directory(work->hold));
    uint64_t shortage = ppn_disk_shortage(PPN_WORK_SNAPSHOT, space, needed);
    if (shortage > 0)
        return ppn_fail_with(failure, PPN_ERROR_NO_SPACE, ppn_space_advice(NULL),
                             "the disk of %s needs %" PRIu64 " MiB free for that; move a VM away",
                             flows->pool->name, (space.free_bytes + shortage) >> 20);
    return PPN_OK;
}

/* Removes one snapshot in each run. After a failover, the trash may need the snapshot of an older
 * update. */
void update_remove_old_snapshots(struct update_work *work)
{
    const struct vm_snapshots *list = snapshots_of(work);
    struct ppn_failure failure;
    for (uint32_t i = 0; i < list->count; i++) {
        if (vm_snapshot_is_of_update(&list->all[i]) &&
            vm_trash_check_removal(vm_hold_instance(work->hold), &list->all[i], NULL) == PPN_OK) {
            begin_snapshot(work, VM_SNAPSHOT_REMOVE, list->all[i].name);
            return;
        }
    }
    enum ppn_error error = check_free_space(work, &failure);
    vm_hold_release(work->hold); /* replication continues while the guest flushes its caches */
    work->hold = NULL;
    update_advance(work, error != PPN_OK ? UPDATE_FAILED : UPDATE_OK, &failure);
}

static void take(struct update_work *work)
{
    char name[PPN_NAME_MAX + 1];
    (void)ppn_text_copy(name, sizeof(name), update_snapshot_name(work));
    if (name[0] == '\0')
        vm_snapshots_free_name(snapshots_of(work), "before-update", name);
    begin_snapshot(work, VM_SNAPSHOT_TAKE, name);
}

/* The write log ends before the replica's last round. Replaying a log on top of that round could
 * undo a write (invariant 7 of vm/replica/core/replica_sync.h). */
static void end_log(struct update_work *work)
{
    struct ppn_instant now = os_now(work->flows->pool->loop);
    bool logs = vm_write_log_view(work->flows->host, node_task_vm(work->task)).status.live != 0;

    if (work->deadline.ns == 0)
        work->deadline = ppn_after(now, ppn_seconds(VM_WRITE_LOG_YIELD_S));

    if (logs && ppn_due(work->deadline, now))
        update_fail(work, PPN_ERROR_TIMEOUT, VM_WRITE_LOG_STUCK);
    else if (node_task_cancelling(work->task))
        update_fail(work, PPN_ERROR_CANCELLED, "the update was cancelled");
    else if (logs)
        update_poll(work);
    else
        enter_phase(work, UPDATE_REPLICATING);
}

/* Now the replica can take the snapshot from its own data. After the update, it would need the old
 * content of every changed block to be sent again. */
static void replicate(struct update_work *work)
{
    struct ppn_failure warning;

    if (work->hold != NULL) {
        vm_hold_release(work->hold);
        work->hold = NULL;
        (void)node_replicas_update_now(work->flows->replicas, node_task_vm(work->task));
    }

    if (node_replicas_await_task(work->flows->replicas, work->task, &warning))
        enter_phase(work, UPDATE_PAUSING);
    else
        update_poll(work);
}

/* A failover must return to the state before the update, so wait until no round can send the update
 * to the replica. */
static void await_pause(struct update_work *work)
{
    if (node_task_cancelling(work->task))
        update_fail(work, PPN_ERROR_CANCELLED, "the update was cancelled");
    else if (vm_hold_guest(work->hold) == VM_HOLD_CHANGING)
        update_poll(work);
    else
        update_advance(work, UPDATE_OK, NULL);
}

void update_take_snapshot(struct update_work *work)
{
    if (work->phase == UPDATE_TAKING)
        take(work);
    else if (work->phase == UPDATE_ENDING_LOG)
        end_log(work);
    else if (work->phase == UPDATE_REPLICATING)
        replicate(work);
    else
        await_pause(work);
}

void update_revert(struct update_work *work)
{
    vm_hold_kill(work->hold); /* a broken or paused guest would not shut down */
    if (vm_hold_guest(work->hold) != VM_HOLD_OFF) {
        update_poll(work);
        return;
    }
    const char *name = update_snapshot_name(work);
    if (name[0] == '\0')
        update_advance(work, UPDATE_FAILED,
                       PPN_ADVISED(PPN_ERROR_NOT_FOUND,
                                   PPN_NEXT(LIST_SNAPSHOTS, node_task_subject(work->task)),
                                   "its snapshot is gone; see {next}"));
    else
        begin_snapshot(work, VM_SNAPSHOT_REVERT, name);
}
