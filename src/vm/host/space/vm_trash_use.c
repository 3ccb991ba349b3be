// SPDX-License-Identifier: ISC
#include "vm/host/space/vm_trash_use.h"

#include <errno.h>
#include <sys/stat.h>

#include "lib/base/step.h"
#include "vm/host/state/vm_folder.h"
#include "vm/host/state/vm_shared.h"
#include "vm/host/state/vm_state.h"
#include "vm/host/state/vm_trash_link.h"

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
