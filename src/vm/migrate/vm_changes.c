// SPDX-License-Identifier: ISC
/* Writes the blocks of the frozen disk.qcow2 that have changed since the point of the VM's replica
 * into a file. A move to the replica's machine sends this file instead of the disk.
 *
 * The file is written under the name of the next overlay, and gets the name of VM_LAYER_CHANGES
 * once it is durable. A merge deletes either like any unrecorded overlay.
 *
 * No round can follow once the disk is frozen, so vm_changes_fit makes sure beforehand that the file
 * will fit. */

#include <stdio.h>
#include <string.h>

#include "lib/base/json.h"
#include "lib/base/number.h"
#include "lib/os/os_file.h"
#include "lib/os/os_space.h"
#include "vm/host/damage/vm_damage.h"
#include "vm/host/space/vm_thin.h"
#include "vm/host/state/vm_folder.h"
#include "vm/increment/vm_increment_bitmaps.h"
#include "vm/migrate/vm_migrate_internal.h"
#include "vm/migrate/vm_steps.h"

#define CHANGES "changes" /* the job, and the node of the file */

enum { WORKERS = 4 }; /* each worker uses up to 1 MiB of the VM's memory limit */
enum {
    CLUSTER_BYTES = 64 * 1024,     /* of the file; QEMU copies whole clusters */
    SMALL_BYTES = 16 * 1024 * 1024 /* a paused guest may wait for a file of this size */
};

static uint32_t unfinished_layer(const struct vm_script *script)
{
    return vm_transit_of(script).overlays + 1;
}

static bool has_layer(const struct vm_script *script, uint32_t layer)
{
    char path[VM_PATH_MAX + 1];
    vm_move_path(script->directory, layer, path);
    return os_file_exists(path);
}

static void abort_job(struct vm_script *script)
{
    vm_block_try_abort(script, CHANGES);
}

static void await_no_job(struct vm_script *script)
{
    vm_script_job_gone(script, CHANGES);
}

static void close_file(struct vm_script *script)
{
    vm_block_try_delete(script, CHANGES);
}

void vm_changes_close(struct vm_script *script)
{
    static vm_script_step *const steps[] = {abort_job, await_no_job, close_file, NULL};
    if (vm_has_process(script) && vm_transit_of(script).overlays == 1 && has_layer(script, 2))
        vm_script_call(script, steps);
}

static void check_need(struct vm_script *script)
{
    if (has_layer(script, VM_LAYER_CHANGES))
        vm_script_return(script);
    else if (vm_transit_of(script).overlays > 0 && !vm_has_process(script))
        vm_script_fail(script,
                       vm_record_of(script)->want_running ? PPN_ERROR_BUSY : PPN_ERROR_CONFLICT,
                       "the VM stopped in the meantime; try the move again");
}

enum ppn_error vm_work_create_layer(struct vm_work *work)
{
    return vm_layer_create(work->directory, work->number, work->user, &work->failure);
}

static void make_file(struct vm_script *script)
{
    uid_t user = vm_host_uid(script->scope->host, vm_record_of(script)->slot);
    vm_script_work(script, &(struct vm_work){.run = vm_work_create_layer,
                                             .number = unfinished_layer(script),
                                             .user = user});
}

static json_t *file_options(const struct vm_script *script, bool read_only)
{
    return json_pack("{s:s, s:s, s:n, s:b, s:{s:s, s:s}}", "driver", "qcow2", "node-name", CHANGES,
                     "backing", "read-only", read_only, "file", "driver", "file", "filename",
                     vm_layer(unfinished_layer(script)).file);
}

static void open_file(struct vm_script *script)
{
    vm_block_add(script, file_options(script, false));
}

/* A point's id is random, so it occurs in the name of only one bitmap
 * (vm/increment/vm_increment.h). */
static const json_t *find_bitmap(const struct vm_script *script)
{
    const json_t *disk = ppn_json_item(script->result, "node-name", vm_layer(0).node);
    const json_t *bitmaps = json_object_get(disk, "dirty-bitmaps");
    char point[PPN_UUID_TEXT];
    ppn_request_id_text(&((const struct vm_departure *)script->owner)->point, point);
    for (size_t i = 0; i < json_array_size(bitmaps); i++) {
        const json_t *bitmap = json_array_get(bitmaps, i);
        const char *name = json_string_value(json_object_get(bitmap, "name"));
        if (name && strstr(name, point) && ppn_json_flag(bitmap, "recording") &&
            !ppn_json_flag(bitmap, "inconsistent"))
            return bitmap;
    }
    return NULL;
}

static void start_job(struct vm_script *script)
{
    struct vm_block_backup backup = {
        .job = CHANGES,
        .device = vm_layer(0).node,
        .target = CHANGES,
        .sync = "bitmap",
        .bitmap = json_string_value(json_object_get(find_bitmap(script), "name")),
        .bitmap_mode = "never",
        .workers = WORKERS};
    if (backup.bitmap)
        vm_block_backup(script, &backup);
    else
        vm_script_fail(script, PPN_ERROR_CONFLICT,
                       "the VM crashed as its move began; try the move again");
}

static void await_job(struct vm_script *script)
{
    vm_script_job(script, CHANGES, VM_QMP_JOB_CONCLUDED, NULL);
}

/* Reopening as read-only writes the qcow2 tables. Closing the node would write them too, but does
 * not report errors. */
static void flush_file(struct vm_script *script)
{
    vm_block_reopen(script, file_options(script, true));
}

/* A disk without an overlay is that of a locked VM, which has not run since the point. The file
 * size limit is lifted, because it is meant for the overlay, which may be far smaller. */
static void fill_file(struct vm_script *script)
{
    static vm_script_step *const steps[] = {
        vm_step_lift_limit, open_file,  vm_block_query_nodes,  start_job, await_job,
        flush_file,         close_file, vm_step_restore_limit, NULL};
    if (vm_transit_of(script).overlays > 0)
        vm_script_call(script, steps);
}

static enum ppn_error rename_file(struct vm_work *work)
{
    char from[VM_PATH_MAX + 1], to[VM_PATH_MAX + 1];
    uint64_t disk_bytes = 0;
    vm_move_path(work->directory, work->number, from);
    vm_move_path(work->directory, VM_LAYER_CHANGES, to);
    enum ppn_error error =
        vm_layer_sync(work->directory, work->number, &disk_bytes, &work->failure);
    if (!error && rename(from, to) != 0)
        error = os_fail(&work->failure, "%s", from);
    return error ? error : os_directory_sync(work->directory, &work->failure);
}

static void finish_file(struct vm_script *script)
{
    vm_script_work(script,
                   &(struct vm_work){.run = rename_file, .number = unfinished_layer(script)});
}

void vm_changes_write(struct vm_script *script)
{
    static vm_script_step *const steps[] = {
        vm_step_settle, check_need, vm_changes_close, make_file, fill_file, finish_file, NULL};
    vm_script_call(script, steps);
}

/* ---- space for the file ---- */

/* In the worst case, each dirty block is in a cluster of its own. Returns 0 if the bitmap is lost,
 * which start_job reports. */
static uint64_t file_bytes_max(const struct vm_script *script)
{
    const json_t *bitmap = find_bitmap(script);
    uint64_t block = ppn_json_count(bitmap, "granularity");
    if (block == 0)
        return 0;

    uint64_t dirty = ppn_min(vm_bitmap_bytes(bitmap), VM_DISK_MAX);
    return dirty * ppn_max(CLUSTER_BYTES / block, 1);
}

static void ask_for_round(struct vm_script *script)
{
    vm_script_fail(script, PPN_ERROR_NO_SPACE, "the VM's latest changes do not fit on its machine");
}

/* Twice the file's size is needed, because a running guest fills its overlay meanwhile. Otherwise
 * the guest keeps running only while each round halves the changes. */
static void hold_if_short(struct vm_script *script)
{
    struct vm_departure *departure = script->owner;
    struct vm_instance *instance = vm_instance_of(script);
    uint64_t bytes = file_bytes_max(script), before = departure->changed_bytes;

    departure->changed_bytes = bytes;
    if (ppn_disk_allowance(PPN_WORK_REPLICATION, os_space_at(script->directory)) > 2 * bytes)
        vm_script_return(script);
    else if (!instance->thin.held && bytes > SMALL_BYTES && (before == 0 || bytes <= before / 2))
        ask_for_round(script);
    else
        vm_thin_hold(instance, script);
}

/* The guest is paused now, so one more round leaves no changes at all. */
static void require_small_file(struct vm_script *script)
{
    uint64_t available = ppn_disk_allowance(PPN_WORK_CLEANUP, os_space_at(script->directory));
    if (file_bytes_max(script) > ppn_min(available / 2, SMALL_BYTES))
        ask_for_round(script);
}

void vm_changes_fit(struct vm_script *script)
{
    static vm_script_step *const steps[] = {vm_block_query_nodes, hold_if_short,
                                            vm_block_query_nodes, require_small_file, NULL};
    if (vm_has_process(script))
        vm_script_call(script, steps);
}

/* It does not ask whether the guest was held, because an earlier daemon may have paused it. */
void vm_changes_release_guest(struct vm_script *script)
{
    struct vm_instance *instance = vm_instance_of(script);
    bool stays_paused =
        instance->vm.record.status.balloon.exceeded || vm_damage_of(instance)->pausing;

    vm_thin_release(instance);
    if (vm_has_process(script) && !stays_paused)
        vm_step_go_on(script);
}
