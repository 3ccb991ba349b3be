// SPDX-License-Identifier: ISC
#include "vm/host/vm_hardware_id.h"

#include <string.h>

#include "vm/host/vm_instance.h"
#include "vm/net/vm_address.h"

enum { MAC_SIZE = 6, DERIVED = MAC_SIZE - 1 }; /* see vm_address_lan_mac */

static void derive_mac(const struct vm_record *record, uint8_t mac[static MAC_SIZE])
{
    struct ppn_request_id hardware = ppn_vm_hardware_id(&record->id, &record->config.demand);
    vm_address_lan_mac(&hardware, mac);
}

void vm_host_set_hardware_id(struct vm_host *host, const struct ppn_request_id *id,
                             const struct ppn_request_id *hardware_id)
{
    struct vm_instance *instance = vm_instance_find(host, id);
    if (instance == NULL || instance->vm.record.status.state != PPN_VM_TRASHED)
        return;

    struct vm_record *record = &instance->vm.record;
    record->config.demand.hardware_id = *hardware_id;
    record->config.revision++;
    if (vm_address_on_lan(&record->status.address))
        derive_mac(record, record->status.address.lan_mac);
}

void vm_hardware_id_infer(struct vm_record *record)
{
    const uint8_t *stored = record->status.address.lan_mac;
    uint8_t derived[MAC_SIZE];
    derive_mac(record, derived);

    /* A restored VM never has a base image. */
    if (!vm_standalone(record) || !vm_address_on_lan(&record->status.address) ||
        memcmp(stored, derived, MAC_SIZE) == 0)
        return;

    struct ppn_request_id *hardware = &record->config.demand.hardware_id;
    *hardware = record->id;
    memcpy(hardware->bytes + sizeof(*hardware) - DERIVED, stored + MAC_SIZE - DERIVED, DERIVED);
}
