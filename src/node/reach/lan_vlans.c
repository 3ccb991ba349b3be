// SPDX-License-Identifier: ISC
#include "node/reach/lan_vlans.h"

#include "lib/model/vlan.h"
#include "node/pool/labels.h"
#include "node/pool/pool.h"
#include "node/vms/directory.h"
#include "vm/net/vm_nic.h"

void node_lan_vlans_update(const struct node_pool *pool, struct vm_nic *nic)
{
    if (nic == NULL)
        return;

    struct ppn_profile profile = pool->profile;
    if (pool->log != NULL)
        node_labels_of(pool, &pool->identity.id, &profile);

    struct ppn_vlans vlans = ppn_profile_vlans(&profile);
    vm_nic_lan_vlans(nic, &vlans);
}

static bool pass_address(void *nic, const struct node_vm *vm)
{
    const struct ppn_vm_status *status = &vm->info.status;
    uint32_t address = ppn_read_u32(status->report.lan.address);

    if (address != 0)
        vm_nic_lan_reported(nic, status->address.lan_mac, address);
    return true;
}

void node_lan_vlans_addresses(const struct node_directory *directory, struct vm_nic *nic)
{
    if (nic != NULL)
        node_vm_each(directory, pass_address, nic);
}
