// SPDX-License-Identifier: ISC
#include "vm/host/instance/vm_log_jobs.h"

#include <stdlib.h>

#include "lib/base/assert.h"
#include "vm/host/instance/vm_instance_launch.h"
#include "vm/host/state/vm_shared.h"
#include "vm/host/state/vm_state.h"
#include "vm/qemu/vm_log.h"

/* A job has its own copies of all that it needs, because the VM may be removed meanwhile. */
struct vm_log_job {
    struct vm_host *host;
    struct vm_log_read read;
    char directory[VM_PATH_MAX + 1];
    uint64_t base, cut_bytes, max_bytes;
    enum ppn_error error;
    size_t size;
    uint64_t next_offset;
    uint8_t bytes[];
};

static uint64_t log_max(const struct vm_instance *instance)
{
    return instance->vm.record.config.demand.encrypted ? VM_CONSOLE_MEMORY_MAX : VM_CONSOLE_LOG_MAX;
}

/* Finds where the last tail_lines begin: after newline number tail_lines + 1 from the end. */
static uint64_t find_tail(struct vm_log_job *job)
{
    uint64_t end = vm_log_end(job->directory, job->base), newlines = 0, next = 0;
    uint64_t start =
        end - job->base > job->read.tail_bytes ? end - job->read.tail_bytes : job->base;
    while (end > start) {
        size_t size = end - start < VM_LOG_READ_MAX ? (size_t)(end - start) : VM_LOG_READ_MAX;
        end -= size;
        if (vm_log_read(job->directory, job->base, end, job->bytes, size, &size, &next) != PPN_OK)
            break;
        while (size-- > 0) {
            if (job->bytes[size] == '\n' && ++newlines > job->read.tail_lines)
                return end + size + 1;
        }
    }
    return start;
}

static void read_log(void *context)
{
    struct vm_log_job *job = context;
    uint64_t offset = job->read.tail_lines > 0 ? find_tail(job) : job->read.offset;
    job->error = vm_log_read(job->directory, job->base, offset, job->bytes, job->read.capacity,
                             &job->size, &job->next_offset);
}

static void on_read(void *context, bool cancelled)
{
    struct vm_log_job *job = context;
    const struct vm_instance *instance = vm_instance_find(job->host, &job->read.vm);
    if (cancelled || instance == NULL)
        job->error = PPN_ERROR_NOT_FOUND;
    else if (instance->log_trimming || instance->log_base != job->base)
        job->error = PPN_ERROR_BUSY;
    if (job->read.done != NULL)
        job->read.done(job->read.context, job->error, ppn_slice(job->bytes, job->size),
                       job->next_offset);
    vm_host_job_done(job->host);
    free(job);
}

static struct vm_log_job *submit(const struct vm_instance *instance, const struct vm_log_read *read,
                                 os_work_fn *work, os_work_done_fn *done)
{
    struct vm_log_job *job = malloc(sizeof(*job) + VM_LOG_READ_MAX);
    if (job == NULL)
        return NULL;
    *job = (struct vm_log_job){.host = instance->host, .read = *read, .base = instance->log_base};
    (void)ppn_text_copy(job->directory, sizeof(job->directory), vm_instance_log(instance).path);
    job->max_bytes = log_max(instance);
    if (os_worker_submit(job->host->log_reader, work, done, job) != PPN_OK) {
        free(job);
        return NULL;
    }
    job->host->jobs++;
    return job;
}

enum ppn_error vm_log_job_read(struct vm_host *host, const struct vm_log_read *read,
                               struct vm_log_job **job)
{
    const struct vm_instance *instance = vm_instance_find(host, &read->vm);
    PPN_ASSERT(read->capacity <= VM_LOG_READ_MAX);
    *job = instance != NULL ? submit(instance, read, read_log, on_read) : NULL;
    if (instance == NULL)
        return PPN_ERROR_NOT_FOUND;
    return *job != NULL ? PPN_OK : PPN_ERROR_BUSY;
}

void vm_log_job_forget(struct vm_log_job *job)
{
    if (job != NULL)
        job->read.done = NULL;
}

static void trim_log(void *context)
{
    struct vm_log_job *job = context;
    vm_log_trim(job->directory, job->max_bytes, &job->cut_bytes);
}

static void on_trimmed(void *context, [[maybe_unused]] bool cancelled)
{
    struct vm_log_job *job = context;
    struct vm_instance *instance = vm_instance_find(job->host, &job->read.vm);
    if (instance != NULL && instance->log_trimming) {
        instance->log_base += job->cut_bytes;
        instance->log_trimming = false;
    }
    vm_host_job_done(job->host);
    free(job);
}

void vm_log_job_trim(struct vm_instance *instance)
{
    const struct vm_log_read which = {.vm = instance->vm.record.id};
    if (!instance->log_trimming &&
        vm_log_end(vm_instance_log(instance).path, 0) > log_max(instance))
        instance->log_trimming = submit(instance, &which, trim_log, on_trimmed) != NULL;
}
