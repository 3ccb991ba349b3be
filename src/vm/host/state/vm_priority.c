// SPDX-License-Identifier: ISC
#include "vm/host/state/vm_priority.h"

#include "lib/model/priority.h"
#include "lib/model/vm_fields.h"
#include "vm/host/state/vm_state.h"

uint64_t vm_priority_claimed_bytes(const struct vm_host *host, uint32_t priority,
                                   uint64_t free_bytes)
{
    struct ppn_claim claims[PPN_VMS_MAX];
    size_t count = 0;

    for (uint32_t i = 0; i < host->instance_count; i++) {
        const struct vm_record *record = &host->instances[i]->vm.record;
        if (record->status.state != PPN_VM_WAITING || record->config.demand.priority <= priority)
            continue;

        struct ppn_vm_sizes sizes = ppn_vm_sizes_held(&record->config, &record->status);
        claims[count] = ppn_claim_of(&record->id, &record->config.demand, false);
        claims[count++].need_bytes = vm_host_memory_bytes(sizes, record->kvm) -
                                     ppn_balloon_returned_bytes(&record->config, &record->status);
    }
    return ppn_claims_grant(claims, count, free_bytes);
}
