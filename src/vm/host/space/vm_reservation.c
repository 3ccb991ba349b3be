// SPDX-License-Identifier: ISC
#include "vm/host/space/vm_reservation.h"

#include <sys/stat.h>

#include "lib/base/number.h"
#include "lib/model/disk_layout.h"
#include "lib/model/thin.h"
#include "vm/disk/vm_layer.h"
#include "vm/disk/vm_update_snapshots.h"
#include "vm/host/state/vm_resources.h"
#include "vm/host/state/vm_shared.h"
#include "vm/host/state/vm_state.h"

/* A guest cannot write over what a snapshot keeps, so that space does not count as used. */
uint64_t vm_instance_growth_bytes(const struct vm_instance *instance)
{
    uint64_t disk_bytes = ppn_disks_total_bytes(&instance->vm.record.config.demand);
    uint64_t kept = instance->only_update_snapshots ? 0 : instance->snapshot_bytes;
    uint64_t used = instance->disk_used_bytes > kept ? instance->disk_used_bytes - kept : 0;

    return disk_bytes > used ? disk_bytes - used : 0;
}

uint64_t vm_instance_reserved_bytes(const struct vm_instance *instance)
{
    const struct vm_thin *thin = &instance->thin;
    uint64_t growth = vm_instance_growth_bytes(instance);
    if (!instance->vm.record.config.demand.thin)
        return growth;

    uint64_t limit = thin->length_bytes + ppn_thin_headroom(instance->host->disk_total_bytes);
    if (thin->limit_bytes > 0)
        limit = ppn_min(limit, thin->limit_bytes);
    return ppn_min(growth, ppn_minus(limit, instance->disk_used_bytes));
}

static uint64_t expected_reserved_bytes(const struct vm_host *host,
                                        const struct vm_expected *expected)
{
    const struct ppn_demand *demand = &expected->record.config.demand;
    uint64_t bytes = ppn_minus(ppn_disks_total_bytes(demand), expected->disk_unreserved_bytes);

    if (demand->thin)
        bytes = ppn_thin_need(host->disk_total_bytes, bytes,
                              ppn_max(expected->data_bytes, expected->disk_used_bytes));
    return ppn_minus(bytes, expected->disk_used_bytes);
}

uint64_t vm_host_reserved_bytes(const struct vm_host *host)
{
    uint64_t bytes = host->replicas ? host->replicas_reserved(host->replicas) : 0;

    for (uint32_t i = 0; i < host->instance_count; i++)
        if (host->instances[i]->vm.record.status.state != PPN_VM_TRASHED)
            bytes += vm_instance_reserved_bytes(host->instances[i]);
    for (uint32_t i = 0; i < host->expected_count; i++)
        bytes += expected_reserved_bytes(host, host->expected[i]);
    return bytes;
}

void vm_thin_expect(struct vm_host *host, const struct ppn_request_id *id, uint64_t data_bytes)
{
    struct vm_expected *expected = vm_expected_find(host, id);
    if (expected)
        expected->data_bytes = data_bytes;
}

struct ppn_disk_figures vm_host_disk_figures(const struct vm_host *host,
                                             const struct ppn_request_id *id)
{
    const struct vm_expected *expected = id ? vm_expected_find(host, id) : NULL;
    const struct vm_instance *instance = id ? vm_instance_find(host, id) : NULL;
    struct ppn_disk_figures figures = os_space_at(host->root);
    uint64_t own = 0;
    bool thin = false;

    if (expected) {
        own = expected_reserved_bytes(host, expected);
        thin = expected->record.config.demand.thin;
    } else if (instance && instance->vm.record.status.state != PPN_VM_TRASHED) {
        own = vm_instance_reserved_bytes(instance);
        thin = instance->vm.record.config.demand.thin;
    }

    /* The headroom of a thin disk renews itself as the file grows, so it cannot serve as a limit. */
    figures.reserved_bytes = vm_host_reserved_bytes(host) - own;
    figures.own_bytes = thin ? 0 : own;
    return figures;
}

void vm_host_publish_reservations(const struct vm_host *host)
{
    os_space_reserve(host->root, vm_host_reserved_bytes(host));
}

struct os_space_use vm_host_space_use(const struct vm_host *host, const struct ppn_request_id *id,
                                      uint64_t bytes)
{
    struct ppn_disk_figures figures = vm_host_disk_figures(host, id);
    if (vm_expected_find(host, id) && figures.own_bytes > 0 && bytes <= figures.own_bytes)
        return (struct os_space_use){.work = PPN_WORK_ARRIVAL};

    return (struct os_space_use){
        .work = PPN_WORK_IMPORT, .for_vm = true, .reserved_bytes = figures.reserved_bytes};
}

uint64_t vm_thin_unreserved_bytes(const struct vm_host *host, const struct ppn_request_id *id)
{
    const struct vm_instance *instance = vm_instance_find(host, id);

    return instance ? vm_instance_growth_bytes(instance) - vm_instance_reserved_bytes(instance) : 0;
}

uint64_t vm_host_data_bytes(const struct vm_host *host, const struct ppn_request_id *id)
{
    const struct vm_instance *instance = vm_instance_find(host, id);
    uint64_t bytes = 0;

    for (uint32_t layer = 0; instance && layer <= instance->vm.record.transit.overlays; layer++) {
        char path[OS_PATH_MAX];
        struct stat file;
        if (os_path_join(path, sizeof(path), instance->directory, vm_layer(layer).file) == PPN_OK &&
            stat(path, &file) == 0)
            bytes += (uint64_t)file.st_size;
    }
    return bytes;
}

void vm_instance_set_snapshots(struct vm_instance *instance, const struct vm_snapshots *list)
{
    instance->snapshot_bytes = list->held_bytes;
    instance->only_update_snapshots = vm_snapshots_reserve_nothing(list);
}

/* If the list cannot be read, snapshots may keep the entire disk. */
void vm_instance_read_snapshots(struct vm_instance *instance)
{
    static struct vm_snapshots list;

    if (vm_snapshots_read(instance->directory, &list, NULL))
        list = (struct vm_snapshots){.held_bytes = vm_layer_used_bytes(instance->directory, 0)};

    vm_instance_set_snapshots(instance, &list);
}
