// SPDX-License-Identifier: ISC
#include "vm/host/space/vm_footprint.h"

#include "lib/model/vm_fields.h"
#include "vm/host/state/vm_state.h"

bool vm_footprint_next(const struct vm_host *host, uint32_t *cursor, struct vm_footprint *vm)
{
    while (*cursor < host->instance_count) {
        const struct vm_instance *instance = host->instances[(*cursor)++];
        const struct vm_record *record = &instance->vm.record;
        if (record->status.state == PPN_VM_TRASHED)
            continue;
        *vm = (struct vm_footprint){
            .id = record->id,
            .slot = record->slot,
            .vcpus = ppn_vm_sizes_now(&record->config, &record->status).vcpus,
            .disk_used_bytes = instance->disk_used_bytes,
            .io_limits = record->config.demand.io_limits,
            .pid = instance->process != NULL ? os_child_pid(instance->process) : 0,
            .qmp = instance->qmp};
        return true;
    }
    return false;
}
