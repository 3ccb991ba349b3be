// SPDX-License-Identifier: ISC
#include "vm/host/control/vm_hardware_id.h"

#include <string.h>

#include "lib/model/mac.h"
#include "vm/host/instance/vm_instance.h"
#include "vm/net/vm_address.h"

enum { DERIVED = PPN_MAC_SIZE - 1 }; /* see ppn_vm_lan_mac */

void vm_host_set_hardware_id(struct vm_host *host, const struct ppn_request_id *id,
                             const struct ppn_demand *from)
{
    struct vm_instance *instance = vm_instance_find(host, id);
    if (instance == NULL || instance->vm.record.status.state != PPN_VM_TRASHED)
        return;

    struct vm_record *record = &instance->vm.record;
    record->config.demand.hardware_id = from->hardware_id;
    memcpy(record->config.demand.mac, from->mac, sizeof(from->mac));
    record->config.revision++;
    if (vm_address_on_lan(&record->status.address))
        ppn_vm_lan_mac(id, &record->config.demand, record->status.address.lan_mac);
}

void vm_hardware_id_infer(struct vm_record *record)
{
    struct ppn_demand *demand = &record->config.demand;
    const uint8_t *stored = record->status.address.lan_mac;
    uint8_t wanted[PPN_MAC_SIZE];

    ppn_vm_lan_mac(&record->id, demand, wanted);
    if (record->status.outdated_lan || memcmp(stored, wanted, PPN_MAC_SIZE) == 0)
        return;

    /* A change was waiting for a restart. */
    if (!demand->lan || !vm_address_on_lan(&record->status.address)) {
        record->status.outdated_lan = vm_address_set(&record->status.address);
        return;
    }

    /* Only a restored VM has a hardware id, and it never has a base image. */
    if (!vm_standalone(record) || stored[0] != wanted[0] || demand->mac[0] != '\0') {
        if ((stored[0] & 1) == 0) /* never a multicast address */
            ppn_mac_text(stored, demand->mac);
        return;
    }

    demand->hardware_id = record->id;
    memcpy(demand->hardware_id.bytes + sizeof(demand->hardware_id) - DERIVED,
           stored + PPN_MAC_SIZE - DERIVED, DERIVED);
}
