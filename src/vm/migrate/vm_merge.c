// SPDX-License-Identifier: ISC
/* Merges the overlays of a VM back into disk.qcow2, and tries again until that has worked.
 *
 * A live commit ends with a pivot: QEMU switches from the top overlay to disk.qcow2. If the guest
 * wrote after that while the record still named the overlays, a crash would put old data over its
 * writes. So the guest is paused from before the pivot until the record is on the disk.
 *
 * QEMU cannot commit a layer that has an adapter (vm_block.h) on top; vm_pass.c explains why. So
 * while such a guest runs, its top layer is repeatedly frozen by a new overlay and then committed.
 * Finally the guest is paused, its adapter is parked on a node that fails all I/O, and the small
 * remainder is committed. */

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/base/name.h"
#include "lib/base/number.h"
#include "lib/base/retry.h"
#include "lib/model/disk.h"
#include "lib/model/space.h"
#include "lib/model/vm_fields.h"
#include "vm/host/instance/vm_instance.h"
#include "vm/host/operations/vm_sector_scan.h"
#include "vm/host/space/vm_thin.h"
#include "vm/increment/vm_increment_bitmaps.h"
#include "vm/migrate/vm_migrate_internal.h"
#include "vm/migrate/vm_steps.h"
#include "vm/scrub/vm_scrub.h"
#include "vm/stream/vm_stream.h"

#define JOB         "merge"
#define ROOT        "merge-root" /* a filter on the top layer: a commit needs a parentless node */
#define PARKED      "parked"     /* its child's name is PARKED_FROM plus the layer's node name */
#define PARKED_FROM "parked-from-"

enum {
    START_FIRST_S = 3, /* a VM that is waiting to start goes first, and is merged while it runs */
    AGAIN_S = 20,
    REPORT_S = 15,
    /* a top layer up to this size is committed while the guest is paused */
    SMALL_BYTES = 8 * 1024 * 1024,
    FREEZES_MAX = 3 /* the limit for one attempt */
};

struct vm_merge {
    struct vm_script script;
    struct vm_scope scope;
    struct os_timer again;
    struct ppn_instant begun;
    uint32_t slot, layer, freezes;
    struct ppn_request_id point; /* with `tracks`: see vm_departure_track */
    bool tracks;
    bool suspects_sectors; /* the last try may have failed on a bad sector */
    bool cleaned_up;       /* the cleanup after this attempt's failure has run */
    bool lacks_space;      /* see vm_merge_lacks_space */
    struct ppn_streak failures;
    struct vm_sector_scan scan;
};

static void release(struct vm_instance *instance)
{
    instance->merging = false;
    vm_instance_continue(instance);
}

static void record_overlays(struct vm_script *script, uint32_t overlays)
{
    struct vm_transit transit = vm_transit_of(script);
    transit.overlays = overlays;
    vm_transit_set(vm_instance_of(script), transit);
}

/* ---- the nodes of a guest with an adapter ---- */

/* The node is as large as any image, because QEMU permanently shortens a range that does not fit. */
static void add_parking(struct vm_script *script)
{
    vm_block_add(script,
                 json_pack("{s:s, s:s, s:{s:s, s:I, s:o}, s:[{s:s, s:s}, {s:s, s:s}]}", "driver",
                           "blkdebug", "node-name", PARKED, "image", "driver", "null-co", "size",
                           (json_int_t)VM_DISK_MAX, "node-name",
                           json_sprintf(PARKED_FROM "%s", vm_layer(script->scope->top).node),
                           "inject-error", "event", "none", "iotype", "read", "event", "none",
                           "iotype", "write"));
}

static void park(struct vm_script *script)
{
    vm_block_put_adapter_on(script, PARKED);
}

static void unpark_on_disk(struct vm_script *script)
{
    vm_block_put_adapter_on(script, vm_layer(0).node);
}

/* Puts a parked adapter back on its overlay, which is correct however far the commit got. */
static void unpark(struct vm_script *script)
{
    const char *name = json_string_value(
        json_object_get(json_object_get(vm_beneath_adapter(script), "parent"), "node-name"));
    if (!name || strncmp(name, PARKED_FROM, strlen(PARKED_FROM)) != 0)
        return;
    uint32_t layer = vm_layer_of_node(name + strlen(PARKED_FROM));
    if (layer <= VM_OVERLAYS_MAX)
        vm_block_put_adapter_on(script, vm_layer(layer).node);
}

static void close_parking(struct vm_script *script)
{
    vm_block_try_delete(script, PARKED);
}

static void close_root(struct vm_script *script)
{
    vm_block_try_delete(script, ROOT);
}

static void repair_nodes(struct vm_script *script)
{
    static vm_script_step *const steps[] = {vm_block_query_stats, unpark, close_parking, close_root,
                                            NULL};
    if (vm_block_has_adapter(script))
        vm_script_call(script, steps);
}

/* ---- the guest runs ---- */

static void cancel_job(struct vm_script *script)
{
    vm_block_try_abort(script, JOB);
}

static void await_no_job(struct vm_script *script)
{
    vm_script_job_gone(script, JOB);
}

static void record_turn(struct vm_script *script)
{
    if (script->scope->top == 0)
        record_overlays(script, 0);
}

static void await_record(struct vm_script *script)
{
    if (script->scope->top == 0 && !vm_instance_written(vm_instance_of(script)))
        vm_script_wait(script, NULL);
}

static void allow_guest(struct vm_script *script)
{
    release(vm_instance_of(script));
}

/* Cleans up after a commit that ended at any point, and resumes the guest on the recorded disk. */
static void end_commit(struct vm_script *script)
{
    static vm_script_step *const steps[] = {cancel_job,       await_no_job,  repair_nodes,
                                            vm_step_find_top, record_turn,   await_record,
                                            allow_guest,      vm_step_go_on, NULL};
    if (vm_has_process(script) && !vm_transit_of(script).sealed)
        vm_script_call(script, steps);
}

static void start_job(struct vm_script *script)
{
    if (script->scope->top == 0)
        vm_script_return(script);
    else
        vm_block_commit(script, JOB, vm_layer(script->scope->top).node, NULL, vm_layer(0).node);
}

/* A commit lifts the limit of the top overlay, so a guest that has used up its space waits for the
 * end of the merge instead. */
static void watch_space(void *context, [[maybe_unused]] uint64_t done_bytes,
                        [[maybe_unused]] uint64_t total_bytes)
{
    struct vm_script *script = context;
    struct vm_instance *instance = vm_instance_of(script);
    if (!instance || instance->merging || !vm_thin_is_exhausted(instance))
        return;

    instance->merging = true;
    vm_script_send(script, "stop", NULL);
}

static void await_ready(struct vm_script *script)
{
    vm_script_job(script, JOB, VM_QMP_JOB_READY, watch_space);
}

static void stop_guest(struct vm_script *script)
{
    vm_instance_of(script)->merging = true;
    vm_control_pause(script);
}

static void complete_job(struct vm_script *script)
{
    vm_block_complete(script, JOB);
}

static void await_end(struct vm_script *script)
{
    vm_script_job(script, JOB, VM_QMP_JOB_CONCLUDED, watch_space);
}

/* The throttle filter ROOT needs a throttle group. It has no limits, and stays for later merges. */
static void add_group(struct vm_script *script)
{
    if (script->scope->below == 0)
        vm_script_return(script);
    else
        vm_block_try_add_throttle_group(script, ROOT);
}

static void add_root(struct vm_script *script)
{
    vm_block_add(script,
                 json_pack("{s:s, s:s, s:s, s:s}", "driver", "throttle", "node-name", ROOT,
                           "throttle-group", ROOT, "file", vm_layer(script->scope->top).node));
}

static void start_frozen_job(struct vm_script *script)
{
    vm_block_commit(script, JOB, ROOT, vm_layer(script->scope->below).node, vm_layer(0).node);
}

/* Commits the frozen layers. The record may continue naming them, as they hold the same data. */
static void commit_frozen(struct vm_script *script)
{
    static vm_script_step *const steps[] = {add_group, add_root,   start_frozen_job,
                                            await_end, close_root, NULL};
    vm_script_call(script, steps);
}

static void freeze_if_large(struct vm_script *script)
{
    struct vm_merge *merge = script->owner;
    if (script->scope->top == 0) {
        vm_script_return(script);
    } else if (script->scope->top < VM_OVERLAYS_MAX && merge->freezes++ < FREEZES_MAX &&
               vm_layer_used_bytes(script->directory, script->scope->top) > SMALL_BYTES) {
        script->scope->layer = script->scope->top;
        vm_script_go_to(script, vm_step_find_top);
        vm_step_add_overlay(script);
    }
}

/* Syncing now shortens the flush at the end of the commit, for which the guest waits. */
static void sync_disk(struct vm_script *script)
{
    vm_sync_layer(script, 0);
}

static void commit_live(struct vm_script *script)
{
    static vm_script_step *const plain[] = {start_job, await_ready, stop_guest, complete_job,
                                            await_end, end_commit,  NULL};
    static vm_script_step *const adapted[] = {
        vm_step_find_top, commit_frozen,  freeze_if_large, sync_disk,   add_parking,
        stop_guest,       park,           start_job,       await_ready, complete_job,
        await_end,        unpark_on_disk, end_commit,      NULL};
    struct vm_merge *merge = script->owner;
    merge->layer = VM_OVERLAYS_MAX;
    merge->freezes = 0;
    vm_script_call(script, vm_block_has_adapter(script) ? adapted : plain);
}

static void close_overlays(struct vm_script *script)
{
    struct vm_merge *merge = script->owner;
    if (merge->layer == 0)
        return;
    vm_script_again(script);
    vm_block_try_delete(script, vm_layer(merge->layer--).node);
}

/* ---- the VM is off: commit from the top down, so that the record is always right ---- */

static void commit_top(struct vm_script *script)
{
    uint32_t top = vm_transit_of(script).overlays;
    if (top == 0)
        vm_script_return(script);
    else
        vm_commit_layer(script, vm_record_of(script), top, top - 1);
}

static void sync_below(struct vm_script *script)
{
    vm_sync_layer(script, vm_transit_of(script).overlays - 1);
}

static void drop_top(struct vm_script *script)
{
    record_overlays(script, vm_transit_of(script).overlays - 1);
}

/* The layer below now holds the same data, and the next commit needs the space. */
static void delete_top(struct vm_script *script)
{
    char path[VM_PATH_MAX + 1];

    vm_move_path(script->directory, vm_transit_of(script).overlays + 1, path);
    (void)!os_delete(path, NULL);
}

static void next_layer(struct vm_script *script)
{
    vm_script_go_to(script, commit_top);
}

/* ---- bad sectors ----
 *
 * A bad sector in an overlay fails every commit. It is reported as damage, and becomes a hole once
 * the user accepts the loss. The guest is paused meanwhile, so that the hole cannot replace a new
 * write. */

static void cancel_scan(struct vm_script *script)
{
    struct vm_merge *merge = script->owner;
    vm_sector_scan_cancel(&merge->scan);
}

/* The commit is tried in any case, because a newer overlay may hide the sector. */
static void on_scanned(void *script, const struct ppn_failure *)
{
    vm_script_resume(script, NULL);
}

static void scan_next_overlay(struct vm_script *script)
{
    struct vm_merge *merge = script->owner;
    struct ppn_failure failure;
    if (++merge->scan.layer > vm_transit_of(script).overlays)
        return;

    merge->scan.from = 0;
    vm_script_again(script);
    if (vm_sector_scan_begin(&merge->scan, &failure) == PPN_OK)
        vm_script_suspend(script, cancel_scan);
}

static void pause_for_holes(struct vm_script *script)
{
    const struct vm_merge *merge = script->owner;

    vm_instance_of(script)->merging |= merge->scan.accept_damage;
    if (merge->scan.accept_damage && vm_has_process(script))
        vm_control_pause(script);
}

static void scan_overlays(struct vm_script *script)
{
    static vm_script_step *const steps[] = {pause_for_holes, scan_next_overlay, vm_step_settle,
                                            NULL};
    struct vm_merge *merge = script->owner;
    bool accepts = vm_scrub_accepts(merge->scope.host, &merge->scope.id);
    if (!merge->suspects_sectors)
        return;

    merge->scan = (struct vm_sector_scan){.host = merge->scope.host,
                                          .vm = merge->scope.id,
                                          .accept_damage = accepts,
                                          .read_only = !accepts,
                                          .done = on_scanned,
                                          .context = script};
    vm_script_call(script, steps);
}

/* ---- both ---- */

static void let_it_start(struct vm_script *script)
{
    const struct vm_merge *merge = script->owner;
    if (vm_record_of(script)->status.state == PPN_VM_WAITING &&
        !ppn_due(ppn_after(merge->begun, ppn_seconds(START_FIRST_S)), os_now(script->loop)))
        vm_script_wait(script, NULL);
}

static void add_bitmap(struct vm_script *script)
{
    const struct vm_merge *merge = script->owner;
    const struct vm_record *record = vm_record_of(script);
    struct vm_bitmap_key key = {.epoch = ppn_vm_epoch(&record->ownership),
                                .consumer = VM_INCREMENT_REPLICA,
                                .point = &merge->point};
    uint32_t granularity =
        vm_bitmap_granularity(ppn_vm_image_bytes(&record->config), VM_STREAM_ALIGNMENT);
    char name[VM_BITMAP_NAME], path[VM_PATH_MAX + 1], option[16];
    vm_bitmap_name(&key, "moved", name); /* this fingerprint matches no pack, so the pack is sent */
    vm_move_path(script->directory, 0, path);
    (void)snprintf(option, sizeof(option), "-g%" PRIu32, granularity);
    struct vm_img_config config = {
        .arguments = VM_IMG_ARGUMENTS("bitmap", "--add", option, "--", VM_IMG_DISK, name),
        .layers = {{.path = path, .format = IMAGE_QCOW2, .writable = true}},
        .layer_count = 1};
    if (vm_has_process(script))
        vm_script_command(script, "block-dirty-bitmap-add",
                          json_pack("{s:s, s:s, s:I, s:b}", "node", vm_layer(0).node, "name", name,
                                    "granularity", (json_int_t)granularity, "persistent", true));
    else
        vm_script_img(script, &config, 0);
}

/* This is tried only once, since a bitmap that began after a commit would miss the committed
 * blocks. */
static void track(struct vm_script *script)
{
    static vm_script_step *const steps[] = {add_bitmap, NULL};
    struct vm_merge *merge = script->owner;
    if (merge->tracks)
        vm_script_attempt(script, steps);
    merge->tracks = false;
}

/* The disk grows by at most the length of its overlays (vm_layer_create_overlay). Small ones are
 * merged on any disk, because that frees about as much as it takes. */
static void check_space(struct vm_script *script)
{
    const struct vm_instance *instance = vm_instance_of(script);
    uint64_t bytes = ppn_min(vm_overlay_bytes(instance), vm_instance_growth_bytes(instance));
    enum ppn_work work = bytes > SMALL_BYTES ? PPN_WORK_MERGE : PPN_WORK_CLEANUP;
    uint64_t mib = ppn_disk_shortage_mib(
        work, vm_host_disk_figures(instance->host, &script->scope->id), bytes);

    if (mib > 0)
        vm_script_fail_with(
            script, PPN_ADVISED(PPN_ERROR_NO_SPACE, ppn_space_advice(NULL),
                                "its machine needs %" PRIu64 " MiB more free disk space", mib));
}

/* The limit is lifted before QEMU reopens the disk for writing. If it could not update the disk's
 * dirty bitmaps then, they would stay read-only, and every write would fail with EPERM. */
static void commit(struct vm_script *script)
{
    static vm_script_step *const live[] = {
        track,       vm_step_lift_limit, vm_changes_close, end_commit,
        check_space, commit_live,        close_overlays,   NULL};
    static vm_script_step *const off[] = {track,      check_space, commit_top,
                                          sync_below, drop_top,    vm_step_written,
                                          delete_top, next_layer,  NULL};
    vm_instance_of(script)->merging = true;
    vm_script_call(script, vm_has_process(script) ? live : off);
}

static void delete_files(struct vm_script *script)
{
    struct ppn_failure failure = {0};
    if (vm_transit_of(script).overlays > 0) {
        vm_script_fail(script, PPN_ERROR_IO, "QEMU is still using the overlays");
        return;
    }
    for (uint32_t layer = VM_LAYER_PACK; layer > 0 && !failure.code; layer--) {
        char path[VM_PATH_MAX + 1];
        vm_move_path(script->directory, layer, path);
        (void)!os_delete(path, &failure);
    }
    if (failure.code)
        vm_script_fail_with(script, &failure);
    else
        vm_transit_set(vm_instance_of(script), (struct vm_transit){0});
}

/* `failure` is NULL once there is nothing to report. */
static void publish(struct vm_instance *instance, const struct ppn_failure *failure)
{
    struct ppn_vm_status *status = &instance->vm.record.status;
    if (!failure && !status->merge_note[0])
        return;

    (void)ppn_text_copy(status->merge_note, sizeof(status->merge_note),
                        failure ? failure->text : "");
    status->merge_lacks_space = failure && failure->code == PPN_ERROR_NO_SPACE;
    instance->pending |= 1u << VM_UPDATE_PUBLISH;
    vm_instance_continue(instance);
}

static void merge_free(struct vm_merge *merge)
{
    merge->scope.host->moves->merges[merge->slot] = NULL;
    os_timer_stop(&merge->again);
    vm_script_close(&merge->script);
    free(merge);
}

static void on_done(void *context, const struct ppn_failure *failure)
{
    struct vm_merge *merge = context;
    struct vm_instance *instance = vm_instance_find(merge->scope.host, &merge->scope.id);
    if (instance) {
        vm_thin_restore(instance);
        release(instance);
    }
    if (!instance || !failure || instance->vm.record.status.state == PPN_VM_TRASHED) {
        merge_free(merge);
        if (instance)
            publish(instance, NULL);
        return;
    }
    ppn_log(PPN_LOG_WARN, "vm-merge", "vm=%s cause=\"%s\"", instance->vm.record.config.name,
            failure->text);
    merge->suspects_sectors = failure->code != PPN_ERROR_NO_SPACE;
    merge->lacks_space = failure->code == PPN_ERROR_NO_SPACE && merge->cleaned_up;
    os_timer_after(&merge->again, ppn_seconds(AGAIN_S));

    ppn_streak_fail_at(&merge->failures, os_now(merge->script.loop));
    if (ppn_streak_exceeds(&merge->failures, ppn_seconds(REPORT_S)))
        publish(instance, failure);
}

static void note_cleanup(struct vm_script *script)
{
    ((struct vm_merge *)script->owner)->cleaned_up = true;
}

static void begin(void *context)
{
    static vm_script_step *const steps[] = {vm_step_resume, let_it_start,  vm_step_written,
                                            vm_step_settle, scan_overlays, commit,
                                            delete_files,   NULL};
    static vm_script_step *const undo[] = {end_commit, note_cleanup, NULL};
    struct vm_merge *merge = context;
    struct vm_instance *instance = vm_instance_find(merge->scope.host, &merge->scope.id);
    /* An earlier try may have left QEMU on disk.qcow2 while the record names the overlays. */
    if (instance && (instance->vm.process == VM_PROCESS_ALIVE || instance->find_tries > 0))
        instance->merging = true;
    os_timer_stop(&merge->again);
    merge->cleaned_up = false;
    merge->begun = os_now(merge->script.loop);
    vm_script_begin(
        &merge->script,
        &(struct vm_plan){.steps = steps, .undo = undo, .done = on_done, .context = merge});
}

static struct vm_merge *find(const struct vm_instance *instance)
{
    struct vm_merge *merge = instance->host->moves->merges[instance->vm.record.slot];
    return merge && ppn_request_id_equal(&merge->scope.id, &instance->vm.record.id) ? merge : NULL;
}

void vm_merge_want(struct vm_instance *instance, const struct ppn_request_id *point)
{
    struct vm_host *host = instance->host;
    struct vm_transit transit = instance->vm.record.transit;
    struct vm_merge *merge = find(instance),
                    **slot = &host->moves->merges[instance->vm.record.slot];
    bool tracks = point && !transit.merging;
    transit.merging = true;
    vm_transit_set(instance, transit);
    if (!merge && *slot)
        merge_free(*slot); /* the merge belongs to a VM that no longer exists */
    if (!merge) {
        merge = calloc(1, sizeof(*merge));
        if (!merge)
            return; /* the host's periodic check calls this again */
        *slot = merge;
        merge->slot = instance->vm.record.slot;
        vm_scope_init(&merge->scope, &merge->script, host, &instance->vm.record.id,
                      instance->directory, merge);
        merge->scope.on_instance = true;
        merge->tracks = tracks;
        if (tracks)
            merge->point = *point;
        os_timer_init(&merge->again, host->loop, begin, merge);
    }
    if (!merge->script.active)
        begin(merge);
}

const struct ppn_failure *vm_merge_failure(const struct vm_instance *instance)
{
    const struct vm_merge *merge = find(instance);
    return merge && !merge->script.active ? &merge->script.failure : NULL;
}

bool vm_merge_lacks_space(const struct vm_instance *instance)
{
    const struct vm_merge *merge = find(instance);
    return merge && merge->lacks_space;
}

void vm_merge_abandon(struct vm_instance *instance)
{
    merge_free(find(instance));
    publish(instance, NULL);
    vm_transit_set(instance, (struct vm_transit){.overlays = instance->vm.record.transit.overlays});
}

void vm_merges_close(struct vm_host *host)
{
    for (uint32_t slot = 0; slot < PPN_VMS_MAX; slot++)
        if (host->moves->merges[slot])
            merge_free(host->moves->merges[slot]);
}
