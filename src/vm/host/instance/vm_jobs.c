// SPDX-License-Identifier: ISC
#include "vm/host/instance/vm_jobs.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/os/os_file.h"
#include "vm/host/state/vm_file.h"
#include "vm/host/instance/vm_seed_job.h"
#include "vm/host/state/vm_shared.h"
#include "vm/host/state/vm_state.h"

/* A job has copies of all it needs, since it runs in another thread. */
struct vm_files_job {
    struct vm_host *host;
    struct vm_instance *instance; /* NULL: dropped meanwhile */
    vm_job_recorded_fn *on_recorded;
    vm_job_removed_fn *on_removed;
    char root[VM_PATH_MAX + 1];
    char name[PPN_UUID_TEXT];
    char *record; /* NULL: removes the directory */
    bool encrypted, encrypting; /* as in that record */
    struct ppn_vm_lock lock;
    struct vm_seed_job seed;
    struct ppn_failure failure;
    enum ppn_error error;
};

enum ppn_error vm_files_remove(const char *root, const char *name, struct ppn_failure *failure)
{
    char from[OS_PATH_MAX], to[OS_PATH_MAX], gone[PPN_UUID_TEXT + sizeof(VM_GONE_SUFFIX)];
    (void)snprintf(gone, sizeof(gone), "%s" VM_GONE_SUFFIX, name);
    enum ppn_error error = os_path_join(from, sizeof(from), root, name);
    if (!error)
        error = os_path_join(to, sizeof(to), root, gone);
    if (!error)
        error = os_directory_remove(root, gone, failure); /* of an earlier try */
    if (error)
        return error;
    if (rename(from, to) != 0 && errno != ENOENT)
        return os_fail(failure, "cannot remove %s", from);
    return os_directory_remove(root, gone, failure);
}

/* The previous record must not keep a key that an old paper opens, or bring back a conversion's mark. */
static bool old_record_is_outdated(const struct vm_files_job *job, const char *directory)
{
    struct vm_record old;
    return job->encrypted && vm_file_read(directory, VM_FILE_OLD, &old, NULL) == PPN_OK &&
           (old.encrypting != job->encrypting ||
            memcmp(&old.config.lock, &job->lock, sizeof(job->lock)) != 0);
}

static void work(void *context)
{
    struct vm_files_job *job = context;
    char directory[OS_PATH_MAX];
    if (!job->record) {
        job->error = vm_files_remove(job->root, job->name, &job->failure);
        (void)!os_directory_sync(job->root, NULL); /* a power cut must not bring the VM back */
        return;
    }
    job->error = os_path_join(directory, sizeof(directory), job->root, job->name);
    if (!job->error)
        vm_seed_job_run(&job->seed, directory);
    if (!job->error)
        job->error = vm_file_write(directory, job->record, &job->failure);
    if (!job->error && old_record_is_outdated(job, directory))
        job->error = vm_file_write(directory, job->record, &job->failure);
}

static void done(void *context, bool cancelled)
{
    struct vm_files_job *job = context;
    struct vm_instance *instance = job->instance;
    if (cancelled)
        job->error = ppn_fail(&job->failure, PPN_ERROR_CANCELLED, "ppn-node is stopping");
    bool record = job->record != NULL;
    struct ppn_failure failure = job->failure;
    enum ppn_error error = job->error;
    vm_job_recorded_fn *on_recorded = job->on_recorded;
    vm_job_removed_fn *on_removed = job->on_removed;
    vm_seed_job_end(&job->seed, instance);
    vm_host_job_done(job->host);
    free(job->record);
    free(job);
    if (!instance)
        return;
    instance->job = NULL;
    if (record)
        on_recorded(instance, error ? &failure : NULL);
    else
        on_removed(instance, error);
}

static enum ppn_error submit(struct vm_instance *instance, char *record,
                             vm_job_recorded_fn *on_recorded, vm_job_removed_fn *on_removed)
{
    struct vm_files_job *job = calloc(1, sizeof(*job));
    if (!job) {
        free(record);
        return PPN_ERROR_NO_MEMORY;
    }
    job->host = instance->host;
    job->instance = instance;
    job->on_recorded = on_recorded;
    job->on_removed = on_removed;
    job->record = record;
    job->encrypted = instance->vm.record.config.demand.encrypted;
    job->encrypting = instance->vm.record.encrypting;
    job->lock = instance->vm.record.config.lock;
    memcpy(job->root, instance->host->root, sizeof(job->root));
    memcpy(job->name, instance->uuid, sizeof(job->name));
    if (record)
        vm_seed_job_begin(&job->seed, instance);
    struct os_worker *worker = record ? instance->host->writer : instance->host->worker;
    enum ppn_error error = os_worker_submit(worker, work, done, job);
    if (error) {
        vm_seed_job_end(&job->seed, instance);
        free(record);
        free(job);
        return error;
    }
    instance->job = job;
    instance->host->jobs++;
    return PPN_OK;
}

enum ppn_error vm_job_record(struct vm_instance *instance, vm_job_recorded_fn *on_recorded)
{
    char *text = vm_file_text(&instance->vm.record);
    return text ? submit(instance, text, on_recorded, NULL) : PPN_ERROR_NO_MEMORY;
}

enum ppn_error vm_job_remove(struct vm_instance *instance, vm_job_removed_fn *on_removed)
{
    return submit(instance, NULL, NULL, on_removed);
}

void vm_job_orphan(struct vm_files_job *job)
{
    job->instance = NULL;
}
