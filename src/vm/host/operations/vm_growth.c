// SPDX-License-Identifier: ISC
#include "vm/host/operations/vm_growth.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/base/assert.h"
#include "lib/base/log.h"
#include "lib/base/step.h"
#include "lib/model/vm_fields.h"
#include "vm/disk/vm_luks_live.h"
#include "vm/host/control/vm_hold.h"
#include "vm/host/control/vm_write_log.h"
#include "vm/host/damage/vm_check.h"
#include "vm/host/damage/vm_image_fit.h"
#include "vm/host/instance/vm_instance.h"
#include "vm/host/state/vm_keys.h"
#include "vm/host/state/vm_scope.h"
#include "vm/job/vm_block.h"
#include "vm/job/vm_img_bitmaps.h"

enum { IMG_TIMEOUT_S = 120 };
#define HOLD_TEXT "its disk is growing"

struct job {
    struct job *next;
    struct vm_growth *growth;
    struct vm_scope scope;
    struct vm_script script;
    uint64_t bytes;  /* the size to grow to */
    uint64_t larger; /* the disk's size if it is already large enough; else 0 */
    bool postponed;  /* the job ends without a result, and starts over when it is due */
    struct vm_hold *hold;
    struct vm_luks *luks; /* these two are valid only while the script waits for them */
    struct vm_luks_live *live;
};

struct vm_growth {
    struct vm_host *host;
    struct os_closure refresh;
    struct job *jobs;
};

static struct job *find_job(const struct vm_growth *growth, const struct ppn_request_id *id)
{
    struct job *job = growth->jobs;
    while (job && !ppn_request_id_equal(&job->scope.id, id))
        job = job->next;
    return job;
}

static void free_job(struct job *job)
{
    struct job **link = &job->growth->jobs;
    while (*link != job)
        link = &(*link)->next;
    *link = job->next;
    vm_script_close(&job->script);
    vm_hold_release(job->hold);
    free(job);
}

static uint64_t wanted_bytes(const struct vm_instance *instance)
{
    return ppn_vm_disk_rounded(&instance->vm.record.config);
}

static void finish(void *context, const struct ppn_failure *failure)
{
    struct job *job = context;
    struct vm_growth *growth = job->growth;
    struct vm_instance *instance = vm_instance_find(growth->host, &job->scope.id);
    bool overtaken = instance && wanted_bytes(instance) != job->bytes;
    bool postponed = job->postponed;
    uint64_t bytes = job->larger > 0 ? job->larger : job->bytes;
    free_job(job);
    if (postponed)
        return;
    os_defer(growth->host->loop, &growth->refresh);
    if (!instance || overtaken)
        return;
    (void)ppn_text_copy(instance->growth_problem, sizeof(instance->growth_problem),
                        failure ? failure->text : "");
    if (failure && failure->code != PPN_ERROR_CLOSED)
        ppn_log(PPN_LOG_WARN, "vm-grow", "vm=%s %s", instance->vm.record.config.name,
                failure->text);
    struct vm_event event = {.kind = VM_EVENT_DISK_SIZE, .disk_bytes = failure ? 0 : bytes};
    enum ppn_error error = vm_instance_step(instance, &event);
    PPN_ASSERT(error == PPN_OK);
}

static enum ppn_error take_hold(struct job *job, struct ppn_failure *failure)
{
    return vm_hold_take(job->scope.host, &job->scope.id, HOLD_TEXT, NULL, NULL, &job->hold,
                        failure);
}

/* ---- while QEMU runs ---- */

static bool may_continue(void *context)
{
    const struct job *job = context;
    const struct vm_instance *instance = vm_instance_find(job->scope.host, &job->scope.id);
    struct ppn_failure why = {0};
    return instance && vm_instance_may_run(instance, &why);
}

/* If the connection ends, the guest may be left paused, so the growth is tried again. */
static void on_volume(void *context, const struct ppn_failure *failure)
{
    struct job *job = context;
    job->postponed = failure && failure->code == PPN_ERROR_CLOSED;
    vm_script_resume(&job->script, failure);
}

static void abandon_volume(struct vm_script *script)
{
    vm_luks_live_abandon(((struct job *)script->owner)->live);
}

static void grow_volume(struct job *job, const struct vm_luks_nodes *nodes, uint64_t file_bytes)
{
    struct ppn_failure failure = {.code = PPN_ERROR_NO_MEMORY, .text = "out of memory"};
    struct vm_luks_live_config config = {.loop = job->script.loop,
                                         .qmp = vm_script_qmp(&job->script),
                                         .nodes = *nodes,
                                         .disk_bytes = job->bytes,
                                         .file_bytes = file_bytes,
                                         .may_continue = may_continue,
                                         .done = on_volume,
                                         .context = job};
    if (take_hold(job, &failure) == PPN_OK)
        job->live = vm_luks_live_grow(&config);
    if (job->live)
        vm_script_suspend(&job->script, abandon_volume);
    else
        vm_script_abort(&job->script, &failure);
}

/* block_resize would also shrink a disk, so the size is queried first. */
static void measure(struct vm_script *script)
{
    static vm_script_step *const steps[] = {vm_block_query_nodes, NULL};
    vm_script_attempt(script, steps);
}

/* A write log has no record for a new size. */
static void end_write_log(struct vm_script *script)
{
    const struct job *job = script->owner;
    struct vm_luks_nodes sizes = vm_luks_nodes(script->result);
    bool grows = sizes.file_bytes < job->bytes;
    if (script->encrypted)
        grows = sizes.gap || sizes.disk_bytes < job->bytes ||
                sizes.file_bytes < ppn_vm_file_bytes(&vm_record_of(script)->config, job->bytes);
    if (grows && !script->caught.code && vm_disk_due(&vm_instance_of(script)->vm))
        vm_write_log_yield(script);
}

/* A task or a stop may have intervened. A paused guest's disk is due again when the guest
 * resumes. */
static void check_due(struct vm_script *script)
{
    struct job *job = script->owner;
    const struct vm *vm = &vm_instance_of(script)->vm;
    job->postponed =
        !vm_disk_due(vm) || (!vm_luks_nodes(script->result).gap && vm->pause != VM_PAUSE_NONE);
    if (job->postponed)
        vm_script_return(script);
    else if (script->caught.code)
        vm_script_abort(script, &script->caught);
}

static void grow_running(struct vm_script *script)
{
    struct job *job = script->owner;
    const struct ppn_vm_config *config = &vm_record_of(script)->config;
    struct vm_luks_nodes sizes = vm_luks_nodes(script->result);
    uint64_t bytes = script->encrypted ? sizes.disk_bytes : sizes.file_bytes;
    uint64_t file_bytes = ppn_vm_file_bytes(config, job->bytes);
    if (script->encrypted && (sizes.gap || (bytes > 0 && sizes.file_bytes < file_bytes)))
        grow_volume(job, &sizes, file_bytes);
    else if (bytes == 0)
        vm_script_fail(script, PPN_ERROR_IO, "QEMU does not report the disk's size");
    else if (bytes >= job->bytes)
        job->larger = bytes;
    else
        vm_block_resize_disk(script, job->bytes);
}

/* ---- while it is off ---- */

static void cancel_container(struct vm_script *script)
{
    vm_luks_cancel(((struct job *)script->owner)->luks);
}

static void grow_container(struct vm_script *script, const char *path)
{
    struct job *job = script->owner;
    const struct ppn_vm_config *vm = &vm_record_of(script)->config;
    struct ppn_failure failure = {0};
    struct vm_key key;
    if (!vm_keys_have(job->scope.host, &vm->lock, &key)) {
        vm_script_fail_with(
            script,
            PPN_ADVISED(PPN_ERROR_UNAUTHORIZED, PPN_NEXT(SHOW_ENCRYPTION),
                        "it is encrypted, and its machine is waiting for the key; see {next}"));
        return;
    }
    struct vm_luks_config config = {.loop = script->loop,
                                    .key = &key,
                                    .disk_bytes = job->bytes,
                                    .file_bytes = ppn_vm_file_bytes(vm, job->bytes),
                                    .path = path,
                                    .directory = script->directory,
                                    .done = vm_script_resume,
                                    .context = script};
    if (vm_luks_grow(&config, &job->luks, &failure))
        vm_script_abort(script, &failure);
    else
        vm_script_suspend(script, cancel_container);
    sodium_memzero(&key, sizeof(key));
}

/* Growing would erase the sign that an image has data disks. */
static void check_layout(struct vm_script *script)
{
    if (script->encrypted &&
        vm_keys_have(script->scope->host, &vm_record_of(script)->config.lock, NULL))
        vm_image_fit(script);
}

/* vm_luks_grow does this itself. */
static void drop_bitmaps(struct vm_script *script)
{
    char path[OS_PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/disk.qcow2", script->directory);
    if (!script->encrypted)
        vm_img_drop_bitmaps(script, path, VM_IMG_DROP_BROKEN, ppn_seconds(IMG_TIMEOUT_S));
}

/* Without --shrink, qemu-img refuses to make a disk smaller. It needs no base image, because the
 * base image ends below the old size. */
static void grow_stopped(struct vm_script *script)
{
    const struct job *job = script->owner;
    char path[OS_PATH_MAX], size[24];
    (void)snprintf(path, sizeof(path), "%s/disk.qcow2", script->directory);
    (void)snprintf(size, sizeof(size), "%" PRIu64, job->bytes);
    struct vm_img_config config = {
        .arguments = (const char *const[]){"resize", "-q", VM_IMG_DISK, size, NULL},
        .layers = {{.path = path, .format = IMAGE_QCOW2, .writable = true}},
        .layer_count = 1,
        .timeout = ppn_seconds(IMG_TIMEOUT_S)};
    if (vm_record_of(script)->config.demand.encrypted)
        grow_container(script, path);
    else
        vm_script_img_now(script, &config);
}

/* A VM that is off is held at once, so that it does not start before the first step. */
static void begin(struct job *job, const struct vm_instance *instance)
{
    static vm_script_step *const running[] = {measure, end_write_log, check_due, grow_running,
                                              NULL};
    static vm_script_step *const stopped[] = {vm_check_disk, check_layout, drop_bitmaps,
                                              grow_stopped, NULL};
    struct ppn_failure failure = {0};
    bool off = instance->vm.process == VM_PROCESS_NONE;
    vm_scope_init(&job->scope, &job->script, instance->host, &instance->vm.record.id,
                  instance->directory, job);
    job->scope.on_instance = true;
    struct vm_plan plan = {.steps = off ? stopped : running, .done = finish, .context = job};
    if (off && take_hold(job, &failure))
        finish(job, &failure);
    else
        vm_script_begin(&job->script, &plan);
}

/* ---- all VMs ---- */

static void refresh(void *context)
{
    struct vm_growth *growth = context;
    for (uint32_t i = 0; i < growth->host->instance_count; i++) {
        const struct vm_instance *instance = growth->host->instances[i];
        const struct ppn_request_id *id = &instance->vm.record.id;
        if (!vm_disk_due(&instance->vm) || !vm_disk_may(instance, VM_USE_GROWTH) ||
            !vm_instance_written(instance) || find_job(growth, id))
            continue;
        struct job *job = malloc(sizeof(*job));
        if (!job)
            return;
        *job =
            (struct job){.next = growth->jobs, .growth = growth, .bytes = wanted_bytes(instance)};
        growth->jobs = job;
        begin(job, instance);
    }
}

struct vm_growth *vm_growth_open(struct vm_host *host)
{
    struct vm_growth *growth = calloc(1, sizeof(*growth));
    if (!growth)
        return NULL;
    growth->host = host;
    os_closure_init(&growth->refresh, refresh, growth);
    os_defer(host->loop, &growth->refresh);
    host->growth_look = &growth->refresh;
    return growth;
}

void vm_growth_close(struct vm_growth *growth)
{
    if (!growth)
        return;
    growth->host->growth_look = NULL;
    for (struct job *job = growth->jobs, *next; job; job = next) {
        next = job->next;
        free_job(job);
    }
    os_defer_cancel(growth->host->loop, &growth->refresh);
    free(growth);
}

enum ppn_error vm_growth_outcome(const struct vm_growth *growth, const struct ppn_request_id *id,
                                 struct ppn_failure *failure)
{
    const struct vm_instance *instance = vm_instance_find(growth->host, id);
    if (!instance || instance->vm.record.status.outdated.disk_bytes == 0)
        return PPN_OK;
    if (vm_disk_due(&instance->vm) || find_job(growth, id))
        return ppn_fail(failure, PPN_ERROR_BUSY, "its disk is growing");
    if (instance->vm.disk_checked && instance->growth_problem[0])
        return ppn_fail(failure, PPN_ERROR_IO, "%s", instance->growth_problem);
    return PPN_OK;
}
