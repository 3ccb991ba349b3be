// SPDX-License-Identifier: ISC

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/log.h"
#include "lib/os/os_random.h"
#include "lib/os/os_worker.h"
#include "vm/disk/vm_overwrite.h"
#include "vm/replica/vm_replica_private.h"
#include "vm/replica/vm_replica_shred.h"

#define PREFIX "plain-"

struct vm_shredding {
    struct vm_replicas *replicas; /* NULL after vm_shred_close */
    struct os_worker *worker;
    bool again;
    char root[VM_PATH_MAX + 1], folder[OS_PATH_MAX];
};

void vm_shred_name(const char *directory, char path[static VM_PATH_MAX + 1])
{
    (void)snprintf(path, VM_PATH_MAX + 1, "%.*s/" PREFIX "%016" PRIx64,
                   (int)(strrchr(directory, '/') - directory), directory, os_random_u64());
}

/* Returns false, with errno set, on failure. */
static bool overwrite(const struct vm_shredding *job, int fd)
{
    uint64_t offset = 0, written_bytes = 0;
    while (offset != VM_OVERWRITE_END && !os_worker_stopping(job->worker))
        if (!vm_overwrite_step(fd, &offset, &written_bytes))
            return false;
    return true;
}

/* A file with a second hard link is a VM's disk, and is not overwritten. An open file is
 * overwritten, because its only possible reader is a check of the deleted replica. */
static bool shred_file(void *context, const char *name)
{
    const struct vm_shredding *job = context;
    char path[OS_PATH_MAX];
    struct stat about;
    if (os_path_join(path, sizeof(path), job->folder, name) || lstat(path, &about) != 0 ||
        !S_ISREG(about.st_mode) || about.st_nlink > 1)
        return true;
    int fd = open(path, O_WRONLY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0 || !overwrite(job, fd))
        ppn_log(PPN_LOG_WARN, "copy-not-overwritten", "file=%s cause=\"%s\"", path,
                strerror(errno));
    if (fd >= 0)
        close(fd);
    return !os_worker_stopping(job->worker);
}

static bool shred_folder(void *context, const char *name)
{
    struct vm_shredding *job = context;
    if (strncmp(name, PREFIX, strlen(PREFIX)) != 0 ||
        os_path_join(job->folder, sizeof(job->folder), job->root, name))
        return true;
    enum ppn_error error = os_directory_each(job->folder, shred_file, job, NULL);
    if (os_worker_stopping(job->worker))
        return false;
    if (!error && !os_delete(job->folder, NULL))
        ppn_log(PPN_LOG_INFO, "copy-overwritten", "directory=%s", job->folder);
    return true;
}

static void shred(void *context)
{
    struct vm_shredding *job = context;
    (void)!os_directory_each(job->root, shred_folder, job, NULL);
}

static void on_shredded(void *context, bool cancelled)
{
    struct vm_shredding *job = context;
    struct vm_replicas *replicas = job->replicas;
    bool again = job->again && !cancelled;
    free(job);
    if (!replicas)
        return;
    replicas->shredding = NULL;
    if (again)
        vm_shred_soon(replicas);
}

void vm_shred_soon(struct vm_replicas *replicas)
{
    if (replicas->shredding) {
        replicas->shredding->again = true;
        return;
    }
    struct vm_shredding *job = calloc(1, sizeof(*job));
    if (!job)
        return; /* the next start of the daemon tries again */
    job->replicas = replicas;
    job->worker = replicas->config.host->mover;
    memcpy(job->root, replicas->root, sizeof(job->root));
    if (os_worker_submit(job->worker, shred, on_shredded, job))
        free(job);
    else
        replicas->shredding = job;
}

void vm_shred_close(struct vm_replicas *replicas)
{
    if (replicas->shredding)
        replicas->shredding->replicas = NULL;
}
