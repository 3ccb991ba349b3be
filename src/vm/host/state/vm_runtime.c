// SPDX-License-Identifier: ISC
#include "vm/host/state/vm_runtime.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <linux/magic.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "lib/base/id.h"
#include "lib/base/name.h"
#include "lib/os/os_file.h"
#include "lib/os/os_process.h"

enum { FOLDER_MODE = 0700, FILE_MODE = 0600 };
enum { TABLE_BYTES = VM_RUNTIME_KEYS * sizeof(struct vm_runtime_key) };
enum { LONGEST_BELOW = sizeof("/" VM_RUNTIME_LOGS "/") + PPN_UUID_TEXT };

/* Whether the path is on a file system in memory. For a missing folder, its parent is tested. */
static bool in_memory(const char *path)
{
    char copy[VM_PATH_MAX + 1];
    struct statfs about;
    (void)ppn_text_copy(copy, sizeof(copy), path);
    if (statfs(path, &about) != 0 && (errno != ENOENT || statfs(dirname(copy), &about) != 0))
        return false;
    uint32_t type = (uint32_t)about.f_type;
    return type == TMPFS_MAGIC || type == RAMFS_MAGIC;
}

static enum ppn_error map_table(struct vm_runtime *runtime, struct ppn_failure *failure)
{
    if (flock(runtime->table_fd, LOCK_EX | LOCK_NB) != 0)
        return ppn_fail(failure, PPN_ERROR_BUSY,
                        "another ppn-node uses %s: give this one its own runtime-dir",
                        runtime->path);
    /* The pages are allocated now, since a write to a full tmpfs would raise SIGBUS. */
    errno = posix_fallocate(runtime->table_fd, 0, TABLE_BYTES);
    void *table = MAP_FAILED;
    if (errno == 0)
        table = mmap(NULL, TABLE_BYTES, PROT_READ | PROT_WRITE, MAP_SHARED, runtime->table_fd, 0);
    if (table == MAP_FAILED)
        return os_fail(failure, "%s/keys", runtime->path);
    (void)os_process_lock_memory(table, TABLE_BYTES);
    (void)madvise(table, TABLE_BYTES, MADV_DONTDUMP);
    (void)madvise(table, TABLE_BYTES, MADV_DONTFORK);
    runtime->keys = table;
    return PPN_OK;
}

enum ppn_error vm_runtime_open(const char *path, struct vm_runtime *runtime,
                               struct ppn_failure *failure)
{
    char logs[OS_PATH_MAX];
    *runtime = (struct vm_runtime){.table_fd = -1};
    if (path != NULL && !ppn_text_copy(runtime->path, sizeof(runtime->path) - LONGEST_BELOW, path))
        return ppn_fail(failure, PPN_ERROR_TOO_BIG,
                        "its runtime-dir is too long: set a shorter one");
    if (path == NULL || !in_memory(path))
        return ppn_fail(failure, PPN_ERROR_UNSUPPORTED,
                        "its machine has no folder in memory for keys: set runtime-dir in "
                        "/etc/ppn/ppn-node.conf to a folder on a tmpfs, and restart ppn-node");
    enum ppn_error error = os_directory_make(path, FOLDER_MODE, failure);
    if (error == PPN_OK)
        error = os_path_join(logs, sizeof(logs), path, VM_RUNTIME_LOGS);
    if (error == PPN_OK)
        error = os_directory_make(logs, FOLDER_MODE, failure);
    if (error == PPN_OK)
        error = os_file_open_beneath(path, "keys", O_RDWR | O_CREAT, FILE_MODE, &runtime->table_fd,
                                     failure);
    if (error == PPN_OK)
        error = map_table(runtime, failure);
    if (error != PPN_OK && runtime->table_fd >= 0)
        close(runtime->table_fd);
    return error;
}

void vm_runtime_close(struct vm_runtime *runtime)
{
    if (runtime->keys == NULL)
        return;
    (void)munmap(runtime->keys, TABLE_BYTES);
    close(runtime->table_fd);
    runtime->keys = NULL;
}
