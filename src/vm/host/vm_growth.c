// SPDX-License-Identifier: ISC
#include "vm/host/vm_growth.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/log.h"
#include "base/vm_fields.h"
#include "vm/disk/vm_luks_live.h"
#include "vm/host/vm_hold.h"
#include "vm/host/vm_instance.h"
#include "vm/host/vm_keys.h"
#include "vm/qemu/vm_argv.h"
#include "vm/qemu/vm_qmp_call.h"

enum { IMG_TIMEOUT_S = 120 };
#define HOLD_TEXT "its disk grows"

struct job {
    struct job *next;
    struct vm_growth *growth;
    struct ppn_request_id id;
    uint64_t bytes; /* to grow to */
    struct vm_qmp_call call;
    struct vm_hold *hold;
    struct vm_img *img;
    struct vm_luks *luks;
    struct vm_luks_live *live;
};

struct vm_growth {
    struct vm_host *host;
    struct os_closure look;
    struct job *jobs;
};

static struct job *find_job(const struct vm_growth *growth, const struct ppn_request_id *id)
{
    struct job *job = growth->jobs;
    while (job && !ppn_request_id_equal(&job->id, id))
        job = job->next;
    return job;
}

static void free_job(struct job *job)
{
    struct job **link = &job->growth->jobs;
    while (*link != job)
        link = &(*link)->next;
    *link = job->next;
    vm_qmp_cancel(&job->call);
    vm_img_cancel(job->img);
    vm_luks_cancel(job->luks);
    vm_luks_live_abandon(job->live);
    vm_hold_release(job->hold);
    free(job);
}

static uint64_t wanted_bytes(const struct vm_instance *instance)
{
    return ppn_vm_disk_rounded(&instance->vm.record.config);
}

/* bytes: the size of the disk now; 0: unknown. */
static void finish(struct job *job, uint64_t bytes, const struct ppn_failure *failure)
{
    struct vm_growth *growth = job->growth;
    struct vm_instance *instance = vm_instance_find(growth->host, &job->id);
    bool overtaken = instance && wanted_bytes(instance) != job->bytes;
    free_job(job);
    os_defer(growth->host->loop, &growth->look);
    if (!instance || overtaken)
        return;
    (void)ppn_text_copy(instance->growth_problem, sizeof(instance->growth_problem),
                        failure ? failure->text : "");
    if (failure && failure->code != PPN_ERROR_CLOSED)
        ppn_log(PPN_LOG_WARN, "vm-grow", "vm=%s %s", instance->vm.record.config.name,
                failure->text);
    struct vm_event event = {.kind = VM_EVENT_DISK_SIZE, .disk_bytes = bytes};
    enum ppn_error error = vm_instance_step(instance, &event);
    PPN_ASSERT(error == PPN_OK);
}

/* ---- while QEMU runs ---- */

static void on_resized(void *context, json_t *result, const struct ppn_failure *failure)
{
    struct job *job = context;
    (void)result;
    finish(job, failure ? 0 : job->bytes, failure);
}

static bool may_continue(void *context)
{
    const struct job *job = context;
    const struct vm_instance *instance = vm_instance_find(job->growth->host, &job->id);
    char why[PPN_REASON_MAX + 1];
    return instance && vm_instance_may_run(instance, why);
}

static void on_volume(void *context, const struct ppn_failure *failure)
{
    struct job *job = context;
    job->live = NULL;
    if (failure && failure->code == PPN_ERROR_CLOSED)
        free_job(job); /* the guest may be left paused, so the growth is tried again */
    else
        finish(job, failure ? 0 : job->bytes, failure);
}

static void grow_volume(struct job *job, const struct vm_luks_nodes *nodes, uint64_t file_bytes)
{
    struct vm_host *host = job->growth->host;
    struct ppn_failure failure = {PPN_ERROR_NO_MEMORY, "out of memory"};
    struct vm_luks_live_config config = {.loop = host->loop,
                                         .qmp = vm_host_qmp(host, &job->id),
                                         .nodes = *nodes,
                                         .disk_bytes = job->bytes,
                                         .file_bytes = file_bytes,
                                         .may_continue = may_continue,
                                         .done = on_volume,
                                         .context = job};
    if (vm_hold_take(host, &job->id, HOLD_TEXT, NULL, NULL, &job->hold, &failure) == PPN_OK)
        job->live = vm_luks_live_grow(&config);
    if (!job->live)
        finish(job, 0, &failure);
}

/* block_resize would also shrink a disk, so the size is asked for first. */
static void on_nodes(void *context, json_t *nodes, const struct ppn_failure *failure)
{
    static const struct ppn_failure unsaid = {PPN_ERROR_IO, "QEMU does not tell the disk's size"};
    struct job *job = context;
    struct vm_host *host = job->growth->host;
    const struct vm_instance *instance = vm_instance_find(host, &job->id);
    if (!instance || !vm_disk_due(&instance->vm)) {
        free_job(job); /* a task or a stop came between */
        return;
    }
    const struct ppn_vm_config *config = &instance->vm.record.config;
    struct vm_luks_nodes sizes = vm_luks_nodes(nodes);
    bool encrypted = config->demand.encrypted;
    uint64_t bytes = encrypted ? sizes.disk_bytes : sizes.file_bytes;
    uint64_t file_bytes = ppn_vm_file_bytes(config, job->bytes);
    if (!sizes.gap && instance->vm.pause != VM_PAUSE_NONE)
        free_job(job); /* it is due again when the guest goes on */
    else if (encrypted && (sizes.gap || (bytes > 0 && sizes.file_bytes < file_bytes)))
        grow_volume(job, &sizes, file_bytes);
    else if (bytes == 0)
        finish(job, 0, failure ? failure : &unsaid);
    else if (bytes >= job->bytes)
        finish(job, bytes, NULL);
    else
        vm_qmp_execute(
            &job->call, host->loop, vm_host_qmp(host, &job->id),
            &(struct vm_qmp_command){.name = "block_resize",
                                     .arguments = json_pack("{s:s, s:I}", "node-name",
                                                            encrypted ? VM_NODE_CLEAR : "disk",
                                                            "size", (json_int_t)job->bytes),
                                     .done = on_resized,
                                     .context = job});
}

static void grow_running(struct job *job)
{
    struct vm_host *host = job->growth->host;
    struct vm_qmp_command command = {.name = "query-named-block-nodes",
                                     .arguments = json_pack("{s:b}", "flat", true),
                                     .done = on_nodes,
                                     .context = job};
    vm_qmp_execute(&job->call, host->loop, vm_host_qmp(host, &job->id), &command);
}

/* ---- while it is off ---- */

static void on_img(void *context, int exit_code, struct ppn_slice out,
                   const struct ppn_failure *failure)
{
    struct job *job = context;
    (void)exit_code;
    (void)out;
    job->img = NULL;
    finish(job, failure ? 0 : job->bytes, failure);
}

static void on_container(void *context, const struct ppn_failure *failure)
{
    struct job *job = context;
    job->luks = NULL;
    finish(job, failure ? 0 : job->bytes, failure);
}

static enum ppn_error grow_container(struct job *job, const struct vm_instance *instance,
                                     const char *path, struct ppn_failure *failure)
{
    struct vm_host *host = job->growth->host;
    const struct ppn_vm_config *vm = &instance->vm.record.config;
    struct vm_key key;
    if (!vm_keys_have(host, &vm->lock, &key))
        return ppn_fail(failure, PPN_ERROR_UNAUTHORIZED,
                        "it is encrypted, and its node waits for the key; see ppn encryption");
    struct vm_luks_config config = {.loop = host->loop,
                                    .key = &key,
                                    .disk_bytes = job->bytes,
                                    .file_bytes = ppn_vm_file_bytes(vm, job->bytes),
                                    .path = path,
                                    .directory = instance->directory,
                                    .done = on_container,
                                    .context = job};
    enum ppn_error error = vm_luks_grow(&config, &job->luks, failure);
    sodium_memzero(&key, sizeof(key));
    return error;
}

/* Without --shrink, qemu-img refuses to make a disk smaller. It needs no base image, because that
 * ends below the old size. */
static void grow_stopped(struct job *job, const struct vm_instance *instance)
{
    struct vm_host *host = job->growth->host;
    struct ppn_failure failure = {0};
    char path[OS_PATH_MAX], size[24];
    (void)snprintf(path, sizeof(path), "%s/disk.qcow2", instance->directory);
    (void)snprintf(size, sizeof(size), "%" PRIu64, job->bytes);
    struct vm_img_config config = {
        .loop = host->loop,
        .arguments = (const char *const[]){"resize", "-q", VM_IMG_DISK, size, NULL},
        .layers = {{.path = path, .format = IMAGE_QCOW2, .writable = true}},
        .layer_count = 1,
        .directory = instance->directory,
        .drop = VM_IMG_DROP_BROKEN,
        .timeout = ppn_seconds(IMG_TIMEOUT_S),
        .done = on_img,
        .context = job,
    };
    if (vm_hold_take(host, &job->id, HOLD_TEXT, NULL, NULL, &job->hold, &failure) ||
        (instance->vm.record.config.demand.encrypted ? grow_container(job, instance, path, &failure)
                                                     : vm_img_run(&config, &job->img, &failure)))
        finish(job, 0, &failure);
}

/* ---- all VMs ---- */

static void look(void *context)
{
    struct vm_growth *growth = context;
    for (uint32_t i = 0; i < growth->host->instance_count; i++) {
        const struct vm_instance *instance = growth->host->instances[i];
        const struct ppn_request_id *id = &instance->vm.record.id;
        if (!vm_disk_due(&instance->vm) || instance->find_tries > 0 ||
            !vm_instance_written(instance) || vm_instance_tracked(instance) || find_job(growth, id))
            continue;
        struct job *job = malloc(sizeof(*job));
        if (!job)
            return;
        *job = (struct job){
            .next = growth->jobs, .growth = growth, .id = *id, .bytes = wanted_bytes(instance)};
        growth->jobs = job;
        if (instance->vm.process == VM_PROCESS_NONE)
            grow_stopped(job, instance);
        else
            grow_running(job);
    }
}

struct vm_growth *vm_growth_open(struct vm_host *host)
{
    struct vm_growth *growth = calloc(1, sizeof(*growth));
    if (!growth)
        return NULL;
    growth->host = host;
    os_closure_init(&growth->look, look, growth);
    os_defer(host->loop, &growth->look);
    host->growth_look = &growth->look;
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
    os_defer_cancel(growth->host->loop, &growth->look);
    free(growth);
}

enum ppn_error vm_growth_outcome(const struct vm_growth *growth, const struct ppn_request_id *id,
                                 struct ppn_failure *failure)
{
    const struct vm_instance *instance = vm_instance_find(growth->host, id);
    if (!instance || instance->vm.record.status.outdated.disk_bytes == 0)
        return PPN_OK;
    if (vm_disk_due(&instance->vm) || find_job(growth, id))
        return ppn_fail(failure, PPN_ERROR_BUSY, "its disk grows");
    if (instance->vm.disk_checked && instance->growth_problem[0])
        return ppn_fail(failure, PPN_ERROR_IO, "%s", instance->growth_problem);
    return PPN_OK;
}
