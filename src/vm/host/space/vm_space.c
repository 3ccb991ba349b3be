// SPDX-License-Identifier: ISC
#include "vm/host/space/vm_space.h"

#include "vm/host/space/vm_reservation.h"
#include "vm/host/state/vm_state.h"

void vm_space_add(const struct vm_host *host, struct ppn_space *space)
{
    for (uint32_t i = 0; i < host->expected_count; i++)
        space->bytes[PPN_SPACE_VMS] += host->expected[i]->disk_used_bytes;

    for (uint32_t i = 0; i < host->instance_count; i++) {
        const struct vm_instance *instance = host->instances[i];
        const struct vm_record *record = &instance->vm.record;
        uint64_t used = instance->disk_used_bytes, kept = instance->snapshot_bytes;

        if (record->ownership.standing == PPN_STANDING_SUPERSEDED) {
            space->bytes[PPN_SPACE_SUPERSEDED] += used;
        } else if (record->status.state == PPN_VM_TRASHED) {
            space->bytes[PPN_SPACE_TRASH] += used;
        } else {
            space->bytes[PPN_SPACE_VMS] += used;
            space->bytes[PPN_SPACE_SNAPSHOTS] += kept < used ? kept : used;
            space->bytes[PPN_SPACE_THIN] += vm_thin_unreserved_bytes(host, &record->id);
        }
    }
}
