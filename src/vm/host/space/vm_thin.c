// SPDX-License-Identifier: ISC
#include "vm/host/space/vm_thin.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/log.h"
#include "lib/base/number.h"
#include "lib/model/disk.h"
#include "lib/model/thin.h"
#include "vm/disk/vm_layer.h"
#include "vm/host/state/vm_folder.h"
#include "vm/host/state/vm_resources.h"
#include "vm/host/state/vm_state.h"
#include "vm/job/vm_script.h"

#define UNLIMITED UINT64_MAX

enum { REVIEW_MS = 1000, SETTER_TIMEOUT_S = 30, ARGUMENT_TEXT = 40, LIMITS_TEXT = 4096 };

/* The limit also applies to QEMU's logs, its UEFI variables, and the file in memory that holds the
 * guest's screen in QEMU 10. QEMU aborts if that last file does not fit, and it can be four times
 * the size of the video memory. */
enum { LIMIT_MIN_BYTES = 64 * 1024 * 1024 };

/* What QEMU may need for its own tables and dirty bitmaps when it flushes or freezes a layer. */
enum { TABLES_BYTES = 8 * 1024 * 1024 };

static bool is_thin(const struct vm_instance *instance)
{
    return instance->vm.record.config.demand.thin;
}

static uint64_t length_below(const struct vm_instance *instance, uint32_t top)
{
    uint64_t bytes = 0;

    for (uint32_t layer = 0; layer < top; layer++) {
        char path[VM_PATH_MAX + 1];
        struct stat file;
        vm_move_path(instance->directory, layer, path);
        bytes += stat(path, &file) == 0 ? (uint64_t)file.st_size : 0;
    }
    return bytes;
}

/* ---- the limit of a process ---- */

static uint64_t read_limit(const struct os_child *process)
{
    static const char label[] = "Max file size";
    char path[ARGUMENT_TEXT], text[LIMITS_TEXT];

    (void)snprintf(path, sizeof(path), "/proc/%d/limits", (int)os_child_pid(process));
    const char *line = os_file_read_text(path, text, sizeof(text)) ? NULL : strstr(text, label);
    uint64_t bytes = line ? strtoull(line + strlen(label), NULL, 10) : 0;
    return bytes > 0 ? bytes : UNLIMITED;
}

/* Takes over the limit of a QEMU that an earlier daemon or a move has started. */
static void adopt_limit(struct vm_instance *instance)
{
    struct vm_thin *thin = &instance->thin;
    if (!instance->process || thin->applied_bytes > 0)
        return;

    thin->applied_bytes = read_limit(instance->process);
    thin->limit_bytes = thin->applied_bytes;
    if (thin->limit_bytes != UNLIMITED)
        thin->limit_bytes += length_below(instance, instance->vm.record.transit.overlays);
}

static void on_limit_set(void *context, const struct os_child_result *result)
{
    struct vm_instance *instance = context;
    struct vm_thin *thin = &instance->thin;

    thin->setter = NULL;
    if (!os_child_ok(result)) {
        ppn_log(PPN_LOG_WARN, "vm-thin", "vm=%s cause=\"%s\"", instance->vm.record.config.name,
                result->text);
        return;
    }

    thin->applied_bytes = thin->setting_bytes;
    thin->resumed_bytes = 0;
    if (instance->vm.pause == VM_PAUSE_FULL)
        vm_thin_review(instance->host);
}

/* A user may move the soft limits of its own processes, so the daemon needs no CAP_SYS_RESOURCE. */
static void set_limit(struct vm_instance *instance, uint64_t bytes)
{
    char pid[ARGUMENT_TEXT], limit[ARGUMENT_TEXT];
    const char *const argv[] = {"prlimit", pid, limit, NULL};
    uid_t uid = vm_host_uid(instance->host, instance->vm.record.slot);
    struct os_child_config config = {.argv = argv,
                                     .set_user = uid != 0,
                                     .uid = uid,
                                     .gid = (gid_t)uid,
                                     .no_new_privileges = true,
                                     .ends_with_us = true,
                                     .timeout = ppn_seconds(SETTER_TIMEOUT_S)};
    struct ppn_failure failure;

    (void)snprintf(pid, sizeof(pid), "--pid=%d", (int)os_child_pid(instance->process));
    if (bytes == UNLIMITED)
        (void)snprintf(limit, sizeof(limit), "--fsize=unlimited:");
    else
        (void)snprintf(limit, sizeof(limit), "--fsize=%" PRIu64 ":", bytes);

    instance->thin.setting_bytes = bytes;
    if (os_child_spawn(instance->host->loop, &config, on_limit_set, instance,
                       &instance->thin.setter, &failure))
        ppn_log(PPN_LOG_WARN, "vm-thin", "vm=%s cause=\"%s\"", instance->vm.record.config.name,
                failure.text);
}

void vm_thin_forget(struct vm_instance *instance)
{
    os_child_kill(instance->thin.setter);
    instance->thin = (struct vm_thin){.length_bytes = instance->thin.length_bytes};
}

/* ---- deciding ---- */

void vm_thin_measure(struct vm_instance *instance)
{
    struct vm_record *record = &instance->vm.record;
    if (record->status.state == PPN_VM_TRASHED)
        return;

    instance->disk_used_bytes = vm_layer_used_bytes(instance->directory, 0);
    instance->thin.length_bytes = vm_host_data_bytes(instance->host, &record->id);

    uint64_t shown = record->status.data_bytes;
    uint64_t now = is_thin(instance) ? instance->thin.length_bytes : 0;
    uint64_t tolerance = ppn_min(ppn_thin_step(instance->host->disk_total_bytes), shown / 4);
    if (ppn_max(shown, now) - ppn_min(shown, now) > tolerance) {
        record->status.data_bytes = now;
        instance->pending |= 1u << VM_UPDATE_PUBLISH;
    }
}

/* The disks are measured first, so that a write in between makes the unreserved space seem smaller
 * rather than larger. */
static bool measure_all(struct vm_host *host, struct ppn_disk_figures *space)
{
    for (uint32_t i = 0; i < host->instance_count; i++)
        vm_thin_measure(host->instances[i]);

    *space = vm_host_disk_figures(host, NULL);
    return space->total_bytes > 0;
}

uint64_t vm_overlay_bytes(const struct vm_instance *instance)
{
    return ppn_minus(length_below(instance, instance->vm.record.transit.overlays + 1),
                     length_below(instance, 1));
}

static bool has_overlay(const struct vm_instance *instance)
{
    return instance->vm.record.transit.overlays > 0;
}

/* A VM that is not thin has reserved space for its disk, but none for overlays. Overlays are
 * limited only when little space is left. A part of the VM's reservation, equal to the size of the
 * overlays, is kept for merging them. */
static uint64_t overlay_limit(const struct vm_instance *instance)
{
    struct ppn_disk_figures disk = vm_host_disk_figures(instance->host, &instance->vm.record.id);
    uint64_t overlays = vm_overlay_bytes(instance);

    disk.reserved_bytes += ppn_min(disk.own_bytes, overlays);
    disk.own_bytes = ppn_minus(disk.own_bytes, 2 * overlays);
    uint64_t allowance = ppn_disk_allowance(PPN_WORK_THIN, disk);
    if (allowance >= ppn_thin_headroom(disk.total_bytes))
        return UNLIMITED;

    uint64_t step = ppn_max(ppn_thin_step(disk.total_bytes), 1);
    return instance->thin.length_bytes + (allowance / step * step);
}

/* Turns the length that all layers may reach together into a limit for each file. */
static uint64_t process_limit(const struct vm_instance *instance)
{
    const struct vm *vm = &instance->vm;
    const struct vm_thin *thin = &instance->thin;
    uint64_t limit = ppn_max(thin->limit_bytes, thin->granted_bytes);
    bool moves_paused = instance->departing && vm->pause == VM_PAUSE_FULL && !vm->leaving;

    if (thin->lifted || moves_paused)
        limit = ppn_max(limit, thin->length_bytes + TABLES_BYTES);
    else if (limit != UNLIMITED)
        limit = ppn_minus(limit, length_below(instance, vm->record.transit.overlays));
    return ppn_max(limit, LIMIT_MIN_BYTES);
}

/* Updates the reservation, and returns the limit that the process should have. */
static uint64_t decide(struct vm_instance *instance, const struct ppn_disk_figures *space)
{
    const struct vm *vm = &instance->vm;
    struct vm_thin *thin = &instance->thin;
    struct ppn_thin_facts facts = {
        .total_bytes = space->total_bytes,
        .free_bytes = ppn_minus(
            space->free_bytes, vm_host_disk_figures(instance->host, &vm->record.id).reserved_bytes),
        .length_bytes = thin->length_bytes,
        .used_bytes = instance->disk_used_bytes,
        .growth_bytes = has_overlay(instance) ? UNLIMITED : vm_instance_growth_bytes(instance),
        .limit_bytes = thin->limit_bytes,
        .urgent = vm->record.status.state == PPN_VM_STOPPING || instance->moves_live,
        .paused = vm->pause == VM_PAUSE_FULL};

    if (is_thin(instance))
        thin->limit_bytes = ppn_thin_limit(&facts);
    else
        thin->limit_bytes = has_overlay(instance) ? overlay_limit(instance) : UNLIMITED;
    return process_limit(instance);
}

uint64_t vm_thin_launch_limit(struct vm_instance *instance)
{
    struct ppn_disk_figures space = {0};

    vm_thin_forget(instance);
    if (!is_thin(instance))
        return 0;

    (void)measure_all(instance->host, &space);
    vm_thin_review(instance->host);

    /* The child sets its limit some time after the fork, so /proc may not show it yet. */
    instance->thin.applied_bytes = decide(instance, &space);
    return instance->thin.applied_bytes;
}

/* ---- pausing and resuming ---- */

static bool has_headroom(const struct vm_instance *instance)
{
    const struct vm_thin *thin = &instance->thin;
    uint64_t below = length_below(instance, instance->vm.record.transit.overlays);
    uint64_t headroom = ppn_minus(thin->applied_bytes, ppn_minus(thin->length_bytes, below));

    if (has_overlay(instance))
        headroom = ppn_min(headroom, ppn_minus(thin->limit_bytes, thin->length_bytes));
    return headroom >= ppn_thin_step(instance->host->disk_total_bytes);
}

static bool retry_has_failed(const struct vm_instance *instance)
{
    const struct vm_thin *thin = &instance->thin;

    return has_headroom(instance) && !thin->setter && thin->resumed_bytes == thin->length_bytes;
}

bool vm_thin_excludes_rounds(const struct vm_instance *instance)
{
    return instance->vm.pause == VM_PAUSE_FULL && instance->thin.paused_bytes > 0 &&
           retry_has_failed(instance);
}

/* QEMU reports EFBIG like any I/O error, and the limit may have risen since the write failed. So the
 * disk is blamed only if the write has failed again despite headroom, and without a scratch file. */
void vm_thin_explain_pause(struct vm_instance *instance, struct vm_event *event)
{
    struct vm_thin *thin = &instance->thin;

    if (thin->held && !vm_qmp_write_failed(instance->qmp)) {
        event->disk_full = true;
        event->text = "its machine has no space for what it writes during a move; it resumes "
                      "automatically once its replica is up to date";
        return;
    }

    adopt_limit(instance);
    bool limited = is_thin(instance) || thin->applied_bytes != UNLIMITED || thin->setting_bytes > 0;
    if (!limited || event->disk_full || !vm_qmp_write_failed(instance->qmp))
        return;

    vm_thin_measure(instance);
    if (retry_has_failed(instance) && !instance->tracking)
        return;

    thin->paused_bytes = instance->disk_used_bytes;
    event->disk_full = true;
    event->text = is_thin(instance)
                      ? "its thin disk needs more space, but its machine has no unreserved space; "
                        "it resumes automatically when space is free"
                      : "its machine has no unreserved space for what it writes during a move; it "
                        "resumes automatically when space is free";
    vm_thin_review(instance->host);
}

/* A deleted snapshot frees space inside the file, which the guest can use under the same limit. */
static bool prepare_resume(struct vm_instance *instance, const struct ppn_disk_figures *space)
{
    struct vm_thin *thin = &instance->thin;
    bool freed =
        instance->disk_used_bytes + ppn_thin_step(space->total_bytes) <= thin->paused_bytes;
    if (instance->vm.pause != VM_PAUSE_FULL || !(has_headroom(instance) || freed) ||
        ppn_disk_allowance(PPN_WORK_GUEST, *space) == 0 ||
        (instance->tracking && vm_thin_excludes_rounds(instance)))
        return false;

    thin->resumed_bytes = thin->length_bytes;
    thin->paused_bytes = 0;
    return true;
}

static bool needs_review(const struct vm_instance *instance)
{
    return instance->process &&
           (is_thin(instance) || has_overlay(instance) ||
            instance->thin.applied_bytes != UNLIMITED || instance->thin.setter);
}

/* Returns whether the VM should resume. */
static bool review(struct vm_instance *instance, const struct ppn_disk_figures *space)
{
    uint64_t limit = decide(instance, space);

    instance->thin.stale = false;
    if (limit != instance->thin.applied_bytes)
        set_limit(instance, limit);
    return limit >= instance->thin.applied_bytes && prepare_resume(instance, space);
}

void vm_thin_reconcile(struct vm_host *host, void (*resume)(struct vm_instance *instance))
{
    struct ppn_disk_figures space;
    bool any = false;

    for (uint32_t i = 0; i < host->instance_count; i++) {
        adopt_limit(host->instances[i]);
        any |= needs_review(host->instances[i]);
    }
    if (!any)
        return;

    os_timer_after(&host->thin, ppn_ms(REVIEW_MS));
    if (!measure_all(host, &space))
        return;

    for (uint32_t i = 0; i < host->instance_count; i++) {
        struct vm_instance *instance = host->instances[i];
        if (needs_review(instance) && !instance->thin.setter && review(instance, &space))
            resume(instance);
    }
}

void vm_thin_review(struct vm_host *host)
{
    os_timer_after(&host->thin, ppn_ms(0));
}

/* ---- for moves ---- */

static void review_now(struct vm_instance *instance)
{
    instance->thin.stale = true;
    vm_thin_review(instance->host);
}

bool vm_thin_lift(struct vm_instance *instance)
{
    struct vm_thin *thin = &instance->thin;

    adopt_limit(instance);
    if (!thin->lifted) {
        thin->lifted = true;
        review_now(instance);
    }
    return !needs_review(instance) || (!thin->stale && !thin->setter);
}

void vm_thin_restore(struct vm_instance *instance)
{
    if (instance->thin.lifted)
        review_now(instance);
    instance->thin.lifted = false;
}

uint64_t vm_thin_table_bytes(const struct vm_instance *instance)
{
    struct ppn_disk_figures disk = vm_host_disk_figures(instance->host, &instance->vm.record.id);
    uint64_t bytes = ppn_disk_allowance(PPN_WORK_THIN, disk);

    if (is_thin(instance))
        bytes = ppn_min(bytes, ppn_minus(instance->thin.limit_bytes, instance->thin.length_bytes));
    else if (bytes < ppn_thin_headroom(disk.total_bytes))
        bytes = 0; /* see overlay_limit */
    return ppn_max(bytes, ppn_min(ppn_disk_allowance(PPN_WORK_CLEANUP, disk), TABLES_BYTES));
}

void vm_thin_grant(struct vm_instance *instance, uint64_t bytes)
{
    uint64_t granted = 0;

    if (bytes > 0)
        granted = vm_host_data_bytes(instance->host, &instance->vm.record.id) + bytes;
    if (granted != instance->thin.granted_bytes)
        review_now(instance);
    instance->thin.granted_bytes = granted;
}

void vm_thin_hold(struct vm_instance *instance, struct vm_script *script)
{
    instance->thin.held = true;
    vm_script_send(script, "stop", NULL);
}

void vm_thin_release(struct vm_instance *instance)
{
    instance->thin.held = false;
}

bool vm_thin_is_exhausted(const struct vm_instance *instance)
{
    const struct vm_thin *thin = &instance->thin;

    return thin->limit_bytes > 0 && thin->limit_bytes <= thin->length_bytes;
}
