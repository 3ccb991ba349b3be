// SPDX-License-Identifier: ISC
#include "vm/host/vm_trash_use.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/step.h"
#include "base/vm_fields.h"
#include "vm/disk/vm_layer.h"
#include "vm/host/vm_folder.h"
#include "vm/host/vm_instance.h"
#include "vm/host/vm_trash_link.h"

/* ---- snapshots ---- */

static enum ppn_error check_entry(const struct vm_host *host, const struct ppn_request_id *entry,
                                  const struct vm_snapshot *snapshot, const struct stat *disk,
                                  struct ppn_failure *failure)
{
    char directory[VM_PATH_MAX + 1], path[OS_PATH_MAX];
    struct stat link;

    vm_host_directory(host, entry, directory);
    vm_trash_link_path(directory, &snapshot->id, path);
    if (lstat(path, &link) != 0)
        return errno == ENOENT ? PPN_OK
                               : os_fail(failure, "cannot tell whether the trash needs %s: %s",
                                         snapshot->name, directory);
    if (link.st_dev != disk->st_dev || link.st_ino != disk->st_ino)
        return PPN_OK;

    return ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT(LIST_TRASH),
                         "%s belongs to a disk in the trash, and is deleted with it; see {next}",
                         snapshot->name);
}

enum ppn_error vm_trash_check_removal(const struct vm_instance *instance,
                                      const struct vm_snapshot *snapshot,
                                      struct ppn_failure *failure)
{
    const struct vm_host *host = instance->host;
    char path[OS_PATH_MAX];
    struct stat disk;
    enum ppn_error error = PPN_OK;

    if (os_path_join(path, sizeof(path), instance->directory, vm_layer(0).file) ||
        lstat(path, &disk) != 0)
        return os_fail(failure, "cannot find the disk in %s", instance->directory);
    if (!snapshot || disk.st_nlink == 1)
        return PPN_OK;

    for (uint32_t i = 0; !error && i < host->instance_count; i++)
        error = check_entry(host, &host->instances[i]->vm.record.id, snapshot, &disk, failure);
    for (uint32_t i = 0; !error && i < host->damaged_count; i++)
        error = check_entry(host, &host->damaged[i].id, snapshot, &disk, failure);
    return error;
}

/* ---- disk space ---- */

struct entry {
    struct ppn_request_id id;
    uint64_t disk_bytes, used_bytes;
};

struct measurement {
    struct vm_host *host; /* not for the worker thread */
    char root[VM_PATH_MAX + 1];
    uint32_t count;
    struct entry entries[PPN_VMS_MAX];
};

static void measure(void *context)
{
    struct measurement *job = context;
    char directory[VM_PATH_MAX + 1];

    for (struct entry *entry = job->entries; entry < job->entries + job->count; entry++) {
        vm_move_directory(job->root, &entry->id, directory);
        entry->used_bytes = vm_trash_used_bytes(directory, entry->disk_bytes);
    }
}

static void on_measured(void *context, bool cancelled)
{
    struct measurement *job = context;

    for (uint32_t i = 0; !cancelled && !job->host->closing && i < job->count; i++) {
        struct vm_instance *instance = vm_instance_find(job->host, &job->entries[i].id);
        if (instance && instance->vm.record.status.state == PPN_VM_TRASHED)
            instance->disk_used_bytes = job->entries[i].used_bytes;
    }

    job->host->measuring_trash = false;
    vm_host_job_done(job->host);
    free(job);
}

void vm_trash_measure(struct vm_host *host)
{
    struct measurement *job = host->measuring_trash ? NULL : calloc(1, sizeof(*job));
    if (!job)
        return;

    job->host = host;
    memcpy(job->root, host->root, sizeof(job->root));
    for (uint32_t i = 0; i < host->instance_count; i++) {
        const struct vm_record *record = &host->instances[i]->vm.record;
        if (record->status.state == PPN_VM_TRASHED)
            job->entries[job->count++] = (struct entry){
                .id = record->id,
                .disk_bytes = ppn_vm_file_bytes(&record->config, record->config.demand.disk_bytes)};
    }

    if (job->count == 0 || os_worker_submit(host->worker, measure, on_measured, job)) {
        free(job);
        return;
    }
    host->measuring_trash = true;
    host->jobs++;
}
