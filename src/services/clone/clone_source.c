// SPDX-License-Identifier: ISC
#include "services/clone/clone_source.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "lib/base/step.h"
#include "lib/model/disk.h"
#include "lib/model/disk_layout.h"
#include "lib/model/vm_fields.h"
#include "lib/os/os_delete.h"
#include "node/vms/task_repair.h"
#include "services/clone/clone_files.h"
#include "services/clone/clone_verify.h"
#include "vm/disk/vm_layer.h"
#include "vm/host/damage/vm_base_image.h"
#include "vm/host/damage/vm_flatten.h"
#include "vm/host/damage/vm_read_errors.h"
#include "vm/host/operations/vm_snapshot.h"
#include "vm/host/space/vm_thin.h"
#include "vm/job/vm_img.h"

enum { WATCH_MS = 200, TIDY_AGAIN_S = 2, TIDY_TRIES = 30, READ_ERRORS_MAX = 4 };

static const struct ppn_failure no_memory = {.code = PPN_ERROR_NO_MEMORY, .text = "out of memory"};
static const struct ppn_failure no_space = {.code = PPN_ERROR_NO_SPACE,
                                            .text = "the disk is nearly full"};

struct node_clone_source {
    const struct node_flows *flows;
    struct node_task *task;
    const char *snapshot;
    node_clone_source_fn *done;
    void *context;
    struct vm_hold *hold;
    struct vm_snapshot_op *op;
    struct vm_img *img;
    struct vm_flatten *flat;
    struct vm_manifest *manifest;
    struct node_job *job;
    struct os_timer watch, tidy, verify;
    struct ppn_instant began;
    uint32_t tidy_tries;
    int output;
    char directory[OS_PATH_MAX];
    struct node_clone_files_source firmware;
    struct ppn_request_id *measured; /* receives the id of an export's snapshot */
    struct node_task_repair repair;
    struct os_timer again;
    uint32_t read_errors;
    struct vm_snapshot found;
    struct node_clone_verify checksums;
    bool awaits_checksums; /* the copy has ended before the verification */
};

static void stop_copying(struct node_clone_source *source)
{
    vm_img_cancel(source->img);
    vm_flatten_close(source->flat);
    node_job_drop(source->job);
    os_timer_stop(&source->watch);
    os_timer_stop(&source->verify);
    os_timer_stop(&source->again);
    (void)node_task_repair_cancel(&source->repair);
    (void)node_clone_verify_cancel(&source->checksums);
    source->awaits_checksums = false;
    if (source->output >= 0)
        os_close_gently(source->output);
    source->img = NULL;
    source->flat = NULL;
    source->job = NULL;
    source->output = -1;
}

static void end(struct node_clone_source *source, const struct ppn_failure *failure)
{
    stop_copying(source);
    vm_hold_allow_start(source->hold, true);
    source->done(source->context, failure);
}

/* ---- the snapshot ---- */

static void run_verb(struct node_clone_source *source, enum vm_snapshot_verb verb,
                     vm_snapshot_done_fn *done)
{
    struct vm_snapshot_request request = {.verb = verb,
                                          .id = *node_task_id(source->task),
                                          .name = "",
                                          .done = done,
                                          .context = source};
    struct ppn_failure failure;
    if (vm_snapshot_begin(source->hold, &request, &source->op, &failure) != PPN_OK)
        done(source, NULL, &failure);
}

static void on_taken(void *context, const struct vm_snapshot *made,
                     const struct ppn_failure *failure)
{
    struct node_clone_source *source = context;
    source->op = NULL;
    if (failure == NULL && made->guest == VM_SNAPSHOT_RUNNING)
        node_task_note(source->task,
                       "The file systems of %s were copied in the same state as after a power cut. "
                       "Install qemu-guest-agent in the guest to freeze them first.",
                       node_task_subject(source->task));
    end(source, failure);
}

/* The copy includes the base image's data. The VM may start while the image is being verified. */
static void snapshot_when_verified(void *context)
{
    struct node_clone_source *source = context;
    struct ppn_failure failure;

    enum ppn_error error = vm_base_image_require(source->flows->host, vm_hold_record(source->hold),
                                                 source->began, &failure);
    vm_hold_allow_start(source->hold, error == PPN_ERROR_BUSY);
    if (error == PPN_ERROR_BUSY)
        os_timer_after(&source->verify, ppn_ms(WATCH_MS));
    else if (error != PPN_OK)
        end(source, &failure);
    else if (source->snapshot[0] != '\0')
        end(source, NULL);
    else
        run_verb(source, VM_SNAPSHOT_TAKE_TEMPORARY, on_taken);
}

void node_clone_source_snapshot(struct node_clone_source *source)
{
    source->began = os_now(source->flows->pool->loop);
    snapshot_when_verified(source);
}

static void on_tidied(void *context, const struct vm_snapshot *, const struct ppn_failure *failure)
{
    struct node_clone_source *source = context;
    source->op = NULL;
    if (failure != NULL && vm_hold_guest(source->hold) != VM_HOLD_GONE) {
        vm_hold_allow_start(source->hold, true);
        if (++source->tidy_tries < TIDY_TRIES) {
            os_timer_after(&source->tidy, ppn_seconds(TIDY_AGAIN_S));
            return;
        }
        node_task_advise(source->task, failure->advice,
                         "A temporary snapshot remains in %s until its next snapshot: %s.",
                         node_task_subject(source->task), failure->text);
    }
    end(source, NULL);
}

static void tidy(void *context)
{
    run_verb(context, VM_SNAPSHOT_TIDY, on_tidied);
}

void node_clone_source_tidy(struct node_clone_source *source)
{
    if (source->snapshot[0] != '\0')
        end(source, NULL);
    else
        tidy(source);
}

/* ---- the copy ---- */

static void on_finished(void *context, const struct vm_manifest *,
                        const struct ppn_failure *failure)
{
    struct node_clone_source *source = context;
    source->job = NULL;
    end(source, failure);
}

static void recover(struct node_clone_source *source);

static void finish(struct node_clone_source *source, const struct ppn_failure *failure)
{
    struct node_clone_files_request request = {source->flows->pool, source->directory, on_finished,
                                               source};
    source->awaits_checksums = failure == NULL && source->checksums.verifier.helper != NULL;
    if (source->awaits_checksums)
        return;

    stop_copying(source);
    if (failure != NULL && failure->advice.cause == PPN_CAUSE_READ_ERROR &&
        ++source->read_errors < READ_ERRORS_MAX) {
        recover(source);
        return;
    }
    if (failure == NULL)
        source->job = node_clone_files_finish(&request, &source->firmware);
    if (source->job == NULL)
        end(source, failure != NULL ? failure : &no_memory);
}

static void on_converted(void *context, [[maybe_unused]] int exit_code, struct ppn_slice,
                         const struct ppn_failure *failure)
{
    struct node_clone_source *source = context;
    source->img = NULL;
    finish(source, failure);
}

static void on_flushed(void *context, const struct vm_manifest *, const struct ppn_failure *failure)
{
    struct node_clone_source *source = context;
    source->job = NULL;
    if (failure != NULL)
        end(source, failure);
}

static bool has_capacity(const struct node_clone_source *source, uint64_t bytes)
{
    struct ppn_disk_figures figures =
        vm_host_disk_figures(source->flows->host, node_task_id(source->task));
    return ppn_disk_allowance(PPN_WORK_IMPORT, figures) > bytes;
}

/* Returns an estimate. It is too high for a disk with snapshots, and too low for a compressed
 * image, which `watch` detects. */
static uint64_t expected_bytes(const struct node_clone_source *source,
                               const struct vm_record *record)
{
    const struct ppn_demand *demand = &record->config.demand;
    uint64_t all = vm_layer_used_bytes(vm_hold_directory(source->hold), 0) + demand->image_bytes;
    uint64_t most = ppn_vm_file_bytes(&record->config, ppn_disks_total_bytes(demand));
    return all < most ? all : most;
}

/* Aborts the copy before it fills the disk that guests need, and flushes the copy so that it cannot
 * fill the page cache. */
static void watch(void *context)
{
    struct node_clone_source *source = context;
    struct node_clone_files_request request = {source->flows->pool, source->directory, on_flushed,
                                               source};
    struct stat about;
    uint64_t done_bytes, total_bytes;
    os_timer_after(&source->watch, ppn_ms(WATCH_MS));
    if (source->flat != NULL) {
        vm_flatten_progress(source->flat, &done_bytes, &total_bytes);
        node_task_progress(source->task, done_bytes, total_bytes);
        return;
    }
    if (!has_capacity(source, 0)) {
        end(source, &no_space);
        return;
    }
    if (fstat(source->output, &about) == 0)
        node_task_progress(source->task, (uint64_t)about.st_size, 0);
    if (source->job == NULL)
        source->job = node_clone_files_flush(&request);
}

static enum ppn_error find_snapshot(struct node_clone_source *source,
                                    char tag[static VM_SNAPSHOT_TAG], struct ppn_failure *failure)
{
    static struct vm_snapshots list;
    enum ppn_error error =
        vm_host_snapshots(source->flows->host, node_task_vm(source->task), &list, failure);
    if (error != PPN_OK)
        return error;
    const struct vm_snapshot *found = source->snapshot[0] != '\0'
                                          ? vm_snapshots_by_name(&list, source->snapshot)
                                          : vm_snapshots_by_id(&list, node_task_id(source->task));
    const struct vm_record *record = vm_hold_record(source->hold);
    if (record == NULL || found == NULL || found->state != VM_SNAPSHOT_READY)
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND, "the snapshot no longer exists; try again");
    vm_snapshot_tag(found, tag);
    source->found = *found;
    source->firmware.snapshot = found->id;
    source->firmware.demand = record->config.demand;
    (void)ppn_text_copy(source->firmware.directory, OS_PATH_MAX, vm_hold_directory(source->hold));
    return PPN_OK;
}

static enum ppn_error convert(struct node_clone_source *source, const char *tag,
                              struct ppn_failure *failure)
{
    const char *file = vm_manifest_file_name(VM_MANIFEST_DISK);
    const struct vm_record *record = vm_hold_record(source->hold);
    char disk[OS_PATH_MAX], output[OS_PATH_MAX], which[sizeof("snapshot.name=") + VM_SNAPSHOT_TAG];
    struct vm_image image = {0};
    if (record == NULL || os_path_join(disk, sizeof(disk), vm_hold_directory(source->hold), file) ||
        os_path_join(output, sizeof(output), source->directory, file))
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND, "the VM no longer exists");
    if (!vm_standalone(record) && !vm_hold_image(source->hold, &image))
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND, "the VM's base image is missing");
    uint64_t bytes = expected_bytes(source, record);
    if (!os_file_exists(output) && !has_capacity(source, bytes))
        return ppn_fail_with(
            failure, PPN_ERROR_REFUSED, PPN_NEXT_OR(PPN_STEP(EXPORT), PPN_STEP(IMPORT)),
            "the disk of %s is too full for about %" PRIu64 " MiB more. For a clone on "
            "another machine, use {next} and {other}",
            source->flows->pool->name, bytes >> 20);
    (void)snprintf(which, sizeof(which), "snapshot.name=%s", tag);
    /* Use a new file, because the previous daemon's qemu-img may still be writing to the old
     * one. */
    enum ppn_error error = os_file_remove(output, failure);
    if (error == PPN_OK)
        error = os_file_open_beneath(source->directory, file, O_RDWR | O_CREAT | O_EXCL, 0600,
                                     &source->output, failure);
    /* Using -U while QEMU is running is safe only because a snapshot's tables never change, and
     * because the task prevents other snapshots from being taken or removed. `finish` syncs the
     * output. */
    const char *const arguments[] = {"convert", "-U",           "-tunsafe",  "-l",          which,
                                     "-Oqcow2", "-ocompat=1.1", VM_IMG_DISK, VM_IMG_OUTPUT, NULL};
    struct vm_img_config config = {.loop = source->flows->pool->loop,
                                   .arguments = arguments,
                                   .layers = {{.path = disk, .format = IMAGE_QCOW2},
                                              {.path = image.path, .format = image.format}},
                                   .layer_count = vm_standalone(record) ? 1 : 2,
                                   .output_fd = source->output,
                                   .done = on_converted,
                                   .context = source};
    return error != PPN_OK ? error : vm_img_run(&config, &source->img, failure);
}

static void on_measured(void *context, const struct vm_flatten_result *result,
                        const struct ppn_failure *failure)
{
    struct node_clone_source *source = context;
    source->manifest->sizes[VM_MANIFEST_DISK] = result->size_bytes;
    source->manifest->hashes[VM_MANIFEST_DISK] = result->hash;
    finish(source, failure);
}

static enum ppn_error measure(struct node_clone_source *source, struct ppn_failure *failure)
{
    char map[OS_PATH_MAX];
    *source->measured = source->firmware.snapshot;
    if (os_path_join(map, sizeof(map), source->directory, NODE_EXPORT_MAP) != PPN_OK)
        return ppn_fail(failure, PPN_ERROR_TOO_BIG, "the path of the export is too long");

    enum ppn_error error = vm_flatten_open(source->flows->host, node_task_vm(source->task),
                                           source->measured, map, true, &source->flat, failure);
    return error != PPN_OK ? error : vm_flatten_measure(source->flat, on_measured, source, failure);
}

static void read_snapshot(struct node_clone_source *source)
{
    struct ppn_failure failure;
    char tag[VM_SNAPSHOT_TAG];

    vm_hold_allow_start(source->hold, true);
    if (find_snapshot(source, tag, &failure) != PPN_OK ||
        (source->manifest ? measure(source, &failure) : convert(source, tag, &failure)) != PPN_OK) {
        end(source, &failure);
        return;
    }

    node_clone_verify_begin(&source->checksums, &source->found);
    os_timer_after(&source->watch, ppn_ms(WATCH_MS));
}

/* ---- damage ----
 *
 * A repair writes to the cluster that the disk shares with the snapshot, so the same snapshot can
 * be read again afterwards. */

/* qemu-img cannot open a disk while a round writes its bitmaps, so rounds have to end first. */
static void read_again(void *context)
{
    struct node_clone_source *source = context;

    vm_hold_allow_start(source->hold, false);
    if (vm_hold_guest(source->hold) == VM_HOLD_CHANGING)
        os_timer_after(&source->again, ppn_ms(WATCH_MS));
    else
        read_snapshot(source);
}

static void on_repaired(void *context, const struct ppn_failure *failure)
{
    if (failure != NULL)
        end(context, failure);
    else
        read_again(context);
}

static void on_scanned(void *context, const struct ppn_failure *failure)
{
    struct node_clone_source *source = context;

    if (failure == NULL && source->repair.scan.disk_sectors > 0)
        node_task_repair_disk(&source->repair, on_repaired);
    else
        on_repaired(source, failure);
}

/* The scrubber's search covers the current state. Only a scan finds a sector that the snapshot does
 * not share with it. */
static void recover(struct node_clone_source *source)
{
    struct ppn_failure failure;
    char tag[VM_SNAPSHOT_TAG];

    vm_read_error_report(source->flows->host, node_task_vm(source->task));
    if (source->snapshot[0] == '\0' && source->read_errors == 1)
        node_task_repair_disk(&source->repair, on_repaired);
    else if (find_snapshot(source, tag, &failure) == PPN_OK)
        node_task_repair_scan(&source->repair, 0, tag, on_scanned);
    else
        end(source, &failure);
}

/* An export reads all data only once it knows the total. */
static uint64_t copied_bytes(void *context)
{
    const struct node_clone_source *source = context;
    uint64_t done_bytes, total_bytes;
    struct stat about;

    if (source->awaits_checksums)
        return UINT64_MAX;
    if (source->flat == NULL)
        return fstat(source->output, &about) == 0 ? (uint64_t)about.st_size : 0;

    vm_flatten_progress(source->flat, &done_bytes, &total_bytes);
    return total_bytes > 0 ? done_bytes : 0;
}

static void on_verified(void *context, const struct ppn_failure *failure)
{
    struct node_clone_source *source = context;

    if (failure != NULL) {
        end(source, failure);
    } else if (!source->checksums.verifier.needs_repair) {
        if (source->awaits_checksums)
            finish(source, NULL);
    } else if (++source->read_errors < READ_ERRORS_MAX) {
        stop_copying(source);
        node_task_repair_disk(&source->repair, on_repaired);
    } else {
        end(source, PPN_ADVISED(PPN_ERROR_IO, PPN_NEXT(KERNEL_LOG),
                                "new errors keep appearing on its disk; see {next}"));
    }
}

/* A corrupt block may have lost its checksum, so known damage is dealt with first. */
static bool repairs_known_damage(struct node_clone_source *source)
{
    if (source->snapshot[0] != '\0' ||
        !vm_awaits_repair(source->flows->host, node_task_vm(source->task)))
        return false;

    node_task_repair_disk(&source->repair, on_repaired);
    return true;
}

static void repair_and_read(void *source)
{
    if (!repairs_known_damage(source))
        read_again(source);
}

void node_clone_source_copy(struct node_clone_source *source, const char *directory)
{
    (void)ppn_text_copy(source->directory, sizeof(source->directory), directory);
    vm_hold_allow_start(source->hold, true);

    /* Updating the checksums counts as a replication round. read_again renews the head start. */
    if (node_clone_verify_prepare(&source->checksums))
        vm_hold_skip_head_start(source->hold);
    else if (!repairs_known_damage(source))
        read_snapshot(source);
}

void node_clone_source_measure(struct node_clone_source *source, const char *directory,
                               struct vm_manifest *manifest, struct ppn_request_id *snapshot)
{
    source->manifest = manifest;
    source->measured = snapshot;
    source->firmware.no_disk = true;
    node_clone_source_copy(source, directory);
}

void node_clone_source_cancel(struct node_clone_source *source)
{
    if (source->op != NULL)
        vm_snapshot_cancel(source->op);
    else if (source->img != NULL || source->flat != NULL || os_timer_armed(&source->again) ||
             os_timer_armed(&source->verify) || node_task_repair_cancel(&source->repair) ||
             node_clone_verify_cancel(&source->checksums))
        end(source, &PPN_FAILURE(PPN_ERROR_CANCELLED, "it was cancelled"));
}

enum ppn_error node_clone_source_open(const struct node_flows *flows, struct node_task *task,
                                      const char *snapshot, node_clone_source_fn *done,
                                      void *context, struct node_clone_source **out,
                                      struct ppn_failure *failure)
{
    struct node_clone_source *source = calloc(1, sizeof(*source));
    if (source == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    source->flows = flows;
    source->task = task;
    source->snapshot = snapshot;
    source->done = done;
    source->context = context;
    source->output = -1;
    os_timer_init(&source->verify, flows->pool->loop, snapshot_when_verified, source);
    source->repair = (struct node_task_repair){
        .host = flows->host,
        .task = task,
        .accept_damage = json_is_true(json_object_get(node_task_state(task), "accept_damage")),
        .context = source};
    source->checksums = (struct node_clone_verify){.repair = &source->repair,
                                                   .loop = flows->pool->loop,
                                                   .prepared = repair_and_read,
                                                   .copied_bytes = copied_bytes,
                                                   .verified = on_verified};
    os_timer_init(&source->again, flows->pool->loop, read_again, source);
    os_timer_init(&source->watch, flows->pool->loop, watch, source);
    os_timer_init(&source->tidy, flows->pool->loop, tidy, source);
    enum ppn_error error = vm_hold_take(flows->host, node_task_vm(task), "it is being copied", NULL,
                                        NULL, &source->hold, failure);
    if (error == PPN_OK)
        *out = source;
    else
        free(source);
    return error;
}

void node_clone_source_close(struct node_clone_source *source)
{
    if (source == NULL)
        return;
    stop_copying(source);
    os_timer_stop(&source->tidy);
    vm_snapshot_abandon(source->op);
    vm_hold_release(source->hold);
    free(source);
}
