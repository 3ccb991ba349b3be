// SPDX-License-Identifier: ISC
#pragma once

#include <string.h>

#include "lib/model/vm.h"

/* Whether a write log may miss data that the guest considers saved. Windows commits with FUA, which
 * QEMU's SATA disk ignores. The inner qcow2 of an encrypted VM then writes its tables only at the
 * next flush or replication round, so only a round is reliable. With virtio, FUA depends on the
 * version of the guest's driver. */
static inline bool ppn_sync_misses_commits(const struct ppn_demand *demand)
{
    return demand->windows && demand->encrypted;
}

/* Whether files that users have saved may exist only in the guest's memory. SMB clients rarely
 * request a flush, so the recipe of a file server has to force one. */
static inline bool ppn_sync_misses_files(const struct ppn_vm_info *info)
{
    return info->config.protection.sync && info->status.report.ignores_sync &&
           strcmp(info->config.demand.app.address, "smb") == 0;
}
