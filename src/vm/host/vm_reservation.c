// SPDX-License-Identifier: ISC
/* The disk space that is reserved for a VM and its snapshots. */

#include "vm/disk/vm_layer.h"
#include "vm/disk/vm_update_snapshots.h"
#include "vm/host/vm_instance.h"

/* A guest cannot write over what a snapshot keeps, so that space does not count as used. */
uint64_t vm_instance_reserved_bytes(const struct vm_instance *instance)
{
    uint64_t disk_bytes = instance->vm.record.config.demand.disk_bytes;
    uint64_t kept = instance->only_update_snapshots ? 0 : instance->snapshot_bytes;
    uint64_t used = instance->disk_used_bytes > kept ? instance->disk_used_bytes - kept : 0;

    return disk_bytes > used ? disk_bytes - used : 0;
}

void vm_instance_set_snapshots(struct vm_instance *instance, const struct vm_snapshots *list)
{
    instance->snapshot_bytes = list->held_bytes;
    instance->only_update_snapshots = vm_snapshots_reserve_nothing(list);
}

/* If the list cannot be read, snapshots may keep the whole disk. */
void vm_instance_read_snapshots(struct vm_instance *instance)
{
    static struct vm_snapshots list;

    if (vm_snapshots_read(instance->directory, &list, NULL))
        list = (struct vm_snapshots){.held_bytes = vm_layer_used_bytes(instance->directory, 0)};

    vm_instance_set_snapshots(instance, &list);
}
