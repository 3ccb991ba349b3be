// SPDX-License-Identifier: ISC
#include "vm/net/vm_address.h"

#include <string.h>

#include "lib/base/assert.h"
#include "lib/model/endpoint.h"
#include "lib/base/limits.h"

bool vm_address_set(const struct vm_address *address)
{
    return !ppn_address_is_zero(address->ipv6);
}

void vm_address_gateway(const struct vm_address *address, uint8_t gateway[static 16])
{
    memcpy(gateway, address->ipv4, 16);
    if (ppn_address_is_zero(gateway))
        return;
    for (uint32_t bit = 96 + address->ipv4_range; bit < 128; bit++)
        gateway[bit / 8] &= (uint8_t) ~(0x80 >> bit % 8);
    gateway[15] |= 1;
}

/* QEMU's own prefix, then address bytes that differ between the guests of a pool. */
void vm_address_mac(const struct vm_address *address, uint8_t mac[static 6])
{
    static const uint8_t prefix[3] = {0x52, 0x54, 0x00};
    memcpy(mac, prefix, sizeof(prefix));
    memcpy(mac + 3, (ppn_address_is_zero(address->ipv4) ? address->ipv6 : address->ipv4) + 13, 3);
    if (ppn_address_is_zero(address->ipv4))
        memcpy(mac + 3, address->ipv6 + 10, 2);
}

bool vm_address_on_lan(const struct vm_address *address)
{
    static const uint8_t none[sizeof(address->lan_mac)];
    return memcmp(address->lan_mac, none, sizeof(none)) != 0;
}

bool vm_address_clash(const struct vm_address *a, const struct vm_address *b)
{
    return (!ppn_address_is_zero(a->ipv4) && memcmp(a->ipv4, b->ipv4, 16) == 0) ||
           (!ppn_address_is_zero(a->ipv6) && memcmp(a->ipv6, b->ipv6, 16) == 0);
}

bool vm_address_choose(const struct vm_block *block, uint8_t ipv4_range, bool grouped,
                       const struct vm_address *taken, uint32_t count, struct vm_address *address)
{
    struct vm_address one = {.ipv4_range = ipv4_range};
    memcpy(one.ipv4, block->ipv4, sizeof(one.ipv4));
    memcpy(one.ipv6, block->ipv6, sizeof(one.ipv6));
    uint32_t end = grouped ? VM_NUMBER_LAST + 1 : VM_NUMBER_GROUPED;
    for (uint32_t number = grouped ? VM_NUMBER_GROUPED : VM_NUMBER_FIRST; number < end; number++) {
        uint32_t at = 0;
        one.ipv6[15] = (uint8_t)number;
        if (!ppn_address_is_zero(block->ipv4))
            one.ipv4[15] = (uint8_t)number;
        while (at < count && !vm_address_clash(&one, &taken[at]))
            at++;
        if (at == count) {
            *address = one;
            return true;
        }
    }
    return false;
}

/* Whether an earlier or a fixed holder has the address. */
static bool taken(const struct vm_holder *holders, uint32_t count, uint32_t index)
{
    for (uint32_t i = 0; i < count; i++)
        if (i != index && (i < index || holders[i].fixed) &&
            vm_address_clash(&holders[i].address, &holders[index].address))
            return true;
    return false;
}

void vm_addresses_separate(struct vm_holder *holders, uint32_t count)
{
    struct vm_address all[PPN_VMS_MAX];
    PPN_ASSERT(count <= PPN_VMS_MAX);
    for (uint32_t i = 0; i < count; i++) {
        struct vm_block block;
        if (holders[i].fixed || !taken(holders, count, i))
            continue;
        for (uint32_t k = 0; k < count; k++)
            all[k] = holders[k].address;
        memcpy(block.ipv4, holders[i].address.ipv4, sizeof(block.ipv4));
        memcpy(block.ipv6, holders[i].address.ipv6, sizeof(block.ipv6));
        bool grouped = block.ipv6[15] >= VM_NUMBER_GROUPED;
        block.ipv4[15] = block.ipv6[15] = 0;
        holders[i].moved = true;
        struct vm_address other = {0};
        if (vm_address_choose(&block, holders[i].address.ipv4_range, grouped, all, count, &other)) {
            memcpy(other.lan_mac, holders[i].address.lan_mac, sizeof(other.lan_mac));
            other.lan_vlan = holders[i].address.lan_vlan;
        }
        holders[i].address = other;
    }
}
