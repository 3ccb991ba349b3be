// SPDX-License-Identifier: ISC
#include "vm/increment/vm_snapshot_slice.h"

#include "vm/host/damage/vm_base_image.h"
#include "vm/host/state/vm_folder.h"
#include "vm/host/state/vm_shared.h"
#include "vm/host/vm_host.h"
#include "vm/increment/vm_increment_session.h"

/* A slice also ends after this much reading time, so that a restart loses little. The limit is
 * shorter in a session, because the rounds of a stopped VM wait for it. */
enum { SLICE_S = 300, SESSION_S = 30 };

/* `config` has the settings that differ between the cases. */
static enum ppn_error run(const struct vm_snapshot_slice *slice, struct vm_checksums_config config,
                          struct vm_checksums **checksums, struct ppn_failure *failure)
{
    const struct vm_record *record = vm_host_record(slice->host, &slice->vm);
    struct vm_image image;
    if (!record || !vm_host_image(slice->host, record, &image))
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND, "the VM's base image is missing");
    if (vm_base_image_require(slice->host, record, VM_IMAGE_KNOWN_DAMAGE, failure))
        return failure->code;

    char directory[VM_PATH_MAX + 1], disk[OS_PATH_MAX], table[OS_PATH_MAX], file[OS_PATH_MAX];
    vm_host_directory(slice->host, &slice->vm, directory);
    if (os_path_join(disk, sizeof(disk), directory, vm_layer(0).file) ||
        os_path_join(table, sizeof(table), directory, slice->table) ||
        os_path_join(file, sizeof(file), directory, slice->file))
        return ppn_fail(failure, PPN_ERROR_TOO_BIG, "the path of the VM's folder is too long");

    config.loop = slice->host->loop;
    config.layers[0] = (struct vm_img_layer){.path = disk, .format = IMAGE_QCOW2};
    config.layers[1] = (struct vm_img_layer){.path = image.path, .format = image.format};
    config.layer_count = vm_standalone(record) ? 1 : 2;
    config.snapshot = slice->tag;
    config.block_bits = SCRUB_BLOCK_BITS;
    config.table = table;
    config.increment = file;
    config.increment_bytes = slice->max_bytes;
    config.increment_use.work = PPN_WORK_REPLICATION;
    config.first_block = slice->first_block;
    return vm_checksums_run(&config, checksums, failure);
}

static void on_compared(void *context, const struct vm_checksums_result *result,
                        const struct ppn_failure *failure)
{
    struct vm_snapshot_slice *slice = context;

    slice->checksums = NULL;
    slice->done(slice->context, result, failure);
}

static enum ppn_error run_without_session(struct vm_snapshot_slice *slice,
                                          struct ppn_failure *failure)
{
    struct vm_checksums_config config = {.origin = slice->origin_tag[0] ? slice->origin_tag : NULL,
                                         .slice = ppn_seconds(SLICE_S),
                                         .background = true,
                                         .done = on_compared,
                                         .context = slice};
    return run(slice, config, &slice->checksums, failure);
}

/* ---- comparing with the active disk ---- */

static bool has_point(const struct vm_snapshot_slice *slice)
{
    return !ppn_all_zero(slice->point.bytes, sizeof(slice->point.bytes));
}

static void require_bitmap(struct vm_script *script)
{
    struct vm_snapshot_slice *slice = vm_session_of(script)->request.context;
    struct vm_bitmap_key key = {.epoch = ppn_vm_epoch(&vm_record_of(script)->ownership),
                                .consumer = VM_INCREMENT_REPLICA,
                                .point = &slice->point};

    if (!vm_bitmap_find(vm_session_node(script, VM_INCREMENT_NODE), &key)) {
        slice->point = (struct ppn_request_id){0};
        vm_script_return(script);
    }
}

/* The guest waits for QEMU's flush, so the file is synced first. */
static void sync_file(struct vm_script *script)
{
    vm_sync_layer(script, 0);
}

static void on_compared_in_session(void *context, const struct vm_checksums_result *result,
                                   const struct ppn_failure *failure)
{
    struct vm_session *session = context;
    struct vm_snapshot_slice *slice = session->request.context;

    session->checksums = NULL;
    if (result)
        slice->result = *result;
    vm_script_resume(&session->script, failure);
}

static void run_in_session(struct vm_script *script)
{
    struct vm_session *session = script->owner;
    struct ppn_failure failure;
    struct vm_checksums_config config = {.origin = VM_CHECKSUMS_ACTIVE,
                                         .slice = ppn_seconds(SESSION_S),
                                         .done = on_compared_in_session,
                                         .context = session};

    if (run(session->request.context, config, &session->checksums, &failure))
        vm_script_fail_with(script, &failure);
    else
        vm_script_suspend(script, NULL);
}

static void on_visited(void *context, const struct vm_increment *,
                       const struct ppn_failure *failure)
{
    struct vm_snapshot_slice *slice = context;
    struct ppn_failure cause;

    slice->visit = NULL;
    if (failure)
        slice->done(slice->context, NULL, failure);
    else if (has_point(slice))
        slice->done(slice->context, &slice->result, NULL);
    else if (run_without_session(slice, &cause))
        slice->done(slice->context, NULL, &cause);
}

enum ppn_error vm_snapshot_slice_begin(struct vm_snapshot_slice *slice, struct ppn_failure *failure)
{
    static vm_script_step *const steps[] = {require_bitmap, sync_file, vm_session_flush,
                                            run_in_session, NULL};
    if (!has_point(slice))
        return run_without_session(slice, failure);

    struct vm_increment_request request = {
        .vm = slice->vm, .consumer = "slice", .visit = steps, .done = on_visited, .context = slice};
    return vm_increment_take(slice->host, &request, &slice->visit, failure);
}

void vm_snapshot_slice_cancel(struct vm_snapshot_slice *slice)
{
    vm_increment_cancel(slice->visit);
    vm_checksums_cancel(slice->checksums);
    slice->visit = NULL;
    slice->checksums = NULL;
}
