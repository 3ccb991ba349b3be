// SPDX-License-Identifier: ISC
#include "vm/arrival/vm_verify.h"

#include <string.h>

#include "lib/base/slice.h"
#include "lib/base/step.h"
#include "lib/model/endpoint.h"
#include "lib/model/mac.h"
#include "lib/model/vm_fields.h"
#include "vm/net/vm_address.h"

/* A guest may be missing an address, if its home machine had no IPv4 block when the VM was
 * created. */
static bool is_granted(const struct vm_address *address, const struct vm_address *granted)
{
    if (vm_address_set(address) && memcmp(address->ipv6, granted->ipv6, sizeof(address->ipv6)) != 0)
        return false;
    return ppn_address_is_zero(address->ipv4) ||
           (memcmp(address->ipv4, granted->ipv4, sizeof(address->ipv4)) == 0 &&
            address->ipv4_range == granted->ipv4_range);
}

static bool has_own_mac(const struct vm_record *record)
{
    uint8_t mac[sizeof(record->status.address.lan_mac)];
    ppn_vm_lan_mac(&record->id, &record->config.demand, mac);
    return record->status.outdated_lan ||
           memcmp(record->status.address.lan_mac, mac, sizeof(mac)) == 0;
}

static enum ppn_error check_encryption(const struct vm_granted *grant,
                                       const struct ppn_vm_config *config,
                                       struct ppn_failure *failure)
{
    if (memcmp(config->lock.key_id, grant->key_id, PPN_KEY_ID_SIZE) != 0)
        return ppn_fail(failure, PPN_ERROR_REFUSED,
                        "the encryption in the record of %s differs from what your machines know; "
                        "somebody may have changed it",
                        config->name);
    bool sealed = ppn_config_sealed(config) && !grant->from_sealed;
    for (uint32_t i = 0;
         (sealed || (grant->from_rented && config->demand.encrypted)) && i < PPN_CDS; i++)
        if (!ppn_hash_is_zero(&config->demand.cds[i].hash))
            return ppn_fail_with(failure, PPN_ERROR_REFUSED, PPN_NEXT(EJECT, config->name),
                                 "%s is %s only if its CD drives are empty; see {next}",
                                 config->name,
                                 sealed ? "sealed, so it can come from an unsealed machine"
                                        : "encrypted, so it can come from a rented machine");
    return PPN_OK;
}

enum ppn_error vm_verify_record(const struct vm_granted *grant, const struct vm_record *record,
                                struct ppn_failure *failure)
{
    const char *name = record->config.name;
    bool has_lan_nic = vm_address_on_lan(&record->status.address);
    if (!is_granted(&record->status.address, &grant->address))
        return ppn_fail_with(failure, PPN_ERROR_REFUSED, PPN_NEXT(CLONE, name),
                             "the record of %s names an address that is not its own; a clone gets "
                             "new addresses: {next}",
                             name);
    if (grant->from_rented && (has_lan_nic || record->config.demand.lan))
        return ppn_fail(failure, PPN_ERROR_REFUSED,
                        "the record of %s asks for a LAN interface, which a VM from a rented "
                        "machine cannot have; somebody may have changed it there",
                        name);
    if (grant->from_rented && record->config.demand.firewall.outbound[0] != '\0')
        return ppn_fail(
            failure, PPN_ERROR_REFUSED,
            "the record of %s has outbound rules, which a VM from a rented machine "
            "cannot have; remove them with --no-outbound, and add them again afterwards",
            name);
    if (grant->no_internet && !record->config.demand.firewall.no_internet)
        return ppn_fail_with(failure, PPN_ERROR_REFUSED, PPN_NEXT(LIST_BACKUPS),
                             "the record of %s has lost --no-internet on a rented machine; back it "
                             "up and restore it, which keeps the restriction: see {next}",
                             name);
    if (has_lan_nic && !has_own_mac(record))
        return ppn_fail(failure, PPN_ERROR_REFUSED,
                        "the record of %s names a LAN interface that is not its own; somebody may "
                        "have changed it",
                        name);
    return check_encryption(grant, &record->config, failure);
}

void vm_config_restrict(struct ppn_vm_config *config, const struct ppn_firewall *limit)
{
    struct ppn_demand *demand = &config->demand;

    ppn_firewall_intersect(&demand->firewall, limit);
    if (!ppn_firewall_any(&demand->firewall))
        return;

    config->no_network = false; /* the two settings exclude each other */
    demand->private_only = true;
    demand->lan = false;
    memset(demand->mac, 0, sizeof(demand->mac));
    demand->vlan = 0;
}

enum vm_replica_verdict vm_verify_replica(const struct vm_replica_claim *claim)
{
    bool encrypted = !ppn_all_zero(claim->key_id, PPN_KEY_ID_SIZE);
    bool was_encrypted = claim->known && !ppn_all_zero(claim->known_key_id, PPN_KEY_ID_SIZE);
    if (was_encrypted && memcmp(claim->key_id, claim->known_key_id, PPN_KEY_ID_SIZE) == 0)
        return VM_REPLICA_ACCEPTED;
    bool was_sealed = memcmp(claim->known_key_id, PPN_SEALED_MARK, strlen(PPN_SEALED_MARK)) == 0;
    if (was_encrypted && (claim->on_rented || claim->of_rented || was_sealed))
        return VM_REPLICA_REFUSED;
    if (was_encrypted && !encrypted)
        return VM_REPLICA_PLAIN;
    /* A rented machine could pass off another VM's disk as one whose console it may open. */
    return encrypted && claim->of_rented ? VM_REPLICA_REFUSED : VM_REPLICA_ACCEPTED;
}

static bool same_config(const struct ppn_vm_config *first, const struct ppn_vm_config *last)
{
    struct ppn_vm_config compared = *last;
    compared.revision = first->revision;
    for (uint32_t i = 0; i < ppn_vm_config_fields.count; i++)
        if (!ppn_field_equal(&ppn_vm_config_fields.rows[i], first, &compared))
            return false;
    return true;
}

bool vm_verify_unchanged(const struct vm_record *first, const struct vm_record *last)
{
    struct ppn_vm_sizes reserved = ppn_vm_sizes_held(&first->config, &first->status),
                        held = ppn_vm_sizes_held(&last->config, &last->status);
    return same_config(&first->config, &last->config) &&
           held.memory_bytes <= reserved.memory_bytes && held.vcpus <= reserved.vcpus &&
           memcmp(&first->status.address, &last->status.address, sizeof(struct vm_address)) == 0;
}
