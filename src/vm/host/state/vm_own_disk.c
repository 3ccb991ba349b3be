// SPDX-License-Identifier: ISC
#include "vm/host/state/vm_own_disk.h"

#include "lib/base/text.h"
#include "lib/os/os_file.h"
#include "lib/os/os_mounts.h"

/* `incoming` is inside the root only if that was a separate mount at the start. */
static bool had_own_disk(const struct vm_host *host)
{
    return ppn_begins(host->incoming, host->root);
}

enum ppn_error vm_host_make_folder(const struct vm_host *host, const char *path, mode_t mode,
                                   struct ppn_failure *failure)
{
    if (had_own_disk(host) && !os_mounts_has_own(host->root))
        return ppn_fail(failure, PPN_ERROR_IO,
                        "%.100s was on a separate disk, which is no longer mounted: mount it again",
                        host->root);
    return os_directory_make(path, mode, failure);
}
