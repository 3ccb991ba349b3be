// SPDX-License-Identifier: ISC

#include "vm/replica/vm_replica_space.h"
#include "lib/base/number.h"
#include "lib/model/disk_layout.h"
#include "lib/model/thin.h"
#include "vm/host/instance/vm_instance.h"
#include "vm/replica/vm_replica_steps.h"

void vm_replica_expect_data(struct vm_replica *replica, uint64_t data_bytes)
{
    replica->data_bytes = data_bytes;
}

static bool is_thin(const struct vm_replica *replica)
{
    return replica != NULL && replica->thin;
}

/* The file of a VM with data disks has gaps between them, which are never written. */
static uint64_t full_bytes(const struct vm_replica *replica)
{
    const struct ppn_demand *demand = &replica->record.config.demand;
    bool has_gaps = replica->has_record && ppn_demand_has_data_disks(demand);

    if (replica->removed || vm_replica_is_promoted(replica))
        return 0;
    return ppn_max(has_gaps ? ppn_disks_total_bytes(demand) : replica->facts.disk_bytes,
                   replica->wanted_bytes);
}

static uint64_t used_bytes(const struct vm_replica *replica)
{
    return replica->known == VM_REPLICA_EMPTY ? replica->seed_bytes : replica->used_bytes;
}

uint64_t vm_replica_claimed_bytes(const struct vm_replica *replica)
{
    if (!is_thin(replica))
        return 0;

    return ppn_thin_need(replica->scope.host->disk_total_bytes, full_bytes(replica),
                         ppn_max(replica->data_bytes, used_bytes(replica)));
}

uint64_t vm_replica_reserved_bytes(const struct vm_replica *replica)
{
    return ppn_minus(replica->thin ? vm_replica_claimed_bytes(replica) : full_bytes(replica),
                     used_bytes(replica));
}

uint64_t vm_replica_unreserved_bytes(const struct vm_replica *replica)
{
    return is_thin(replica) ? full_bytes(replica) - vm_replica_claimed_bytes(replica) : 0;
}

struct ppn_disk_figures vm_replica_disk_figures(const struct vm_replica *replica,
                                                struct ppn_disk_figures measured)
{
    uint64_t own = vm_replica_reserved_bytes(replica);

    measured.reserved_bytes = ppn_minus(vm_host_reserved_bytes(replica->scope.host), own);
    measured.own_bytes = is_thin(replica) ? 0 : own;
    return measured;
}

/* A replica that is not thin has reserved its full size, so an update only needs temporary space.
 * Whatever a thin one receives may stay. */
struct os_space_use vm_replica_space_use(const struct vm_replica *replica, bool resync)
{
    if (!is_thin(replica))
        return (struct os_space_use){.work = resync ? PPN_WORK_RESYNC : PPN_WORK_REPLICATION};

    struct ppn_disk_figures figures =
        vm_replica_disk_figures(replica, (struct ppn_disk_figures){0});
    return (struct os_space_use){.work = resync ? PPN_WORK_RECOVERY : PPN_WORK_REPLICA_GROWTH,
                                 .for_vm = true,
                                 .reserved_bytes = figures.reserved_bytes};
}
