// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>

#include "admission/state.h"
#include "base/endpoint.h"
#include "base/rights.h"

/* Computes the loans: the addresses that move with a VM to another member. Only the winning VM
 * entry of each VM counts. */

/* The node itself if it is a member, or the member that replaced it. NULL: neither exists. */
static const struct admission_member *successor(const struct admission *log,
                                                const struct ppn_node_id *node)
{
    struct ppn_node_id ids[ADMISSION_IDENTITIES_MAX];
    const struct admission_member *member = admission_member_by_id(log, node);
    if (member != NULL && ppn_address_is_zero(member->guests6))
        member = NULL;
    for (uint32_t i = 0; member == NULL && i < admission_member_count(log); i++) {
        const struct admission_member *other = admission_member_at(log, i);
        uint32_t count = admission_identities(log, &other->id, ids);
        for (uint32_t k = 1; member == NULL && k < count; k++)
            member = ppn_node_id_equal(&ids[k], node) ? other : NULL;
    }
    return member;
}

/* The addresses of `home`, also after somebody revoked it. False: it has none, or is rented. */
static bool home_blocks(const struct admission *log, const struct ppn_node_id *home,
                        struct admission_member *blocks)
{
    struct admission_key key = admission_node_key(home);
    const struct admission_member *member = successor(log, home);
    uint32_t identity;
    if (member != NULL) {
        *blocks = *member;
        return (member->rights & PPN_RIGHT_RENTED) == 0 && !ppn_address_is_zero(member->guests6);
    }
    *blocks = (struct admission_member){.id = *home};
    if (!admission_identity_find(log, &key, &identity) || admission_was_rented(log, identity))
        return false;
    admission_guests_of(log, identity, blocks);
    return !ppn_address_is_zero(blocks->guests6);
}

/* Decodes a VM entry. True: it is the winning entry, and the VM moved with its addresses. The VM's
 * new node must be the author. So when a lying member is revoked, all addresses that it took are
 * free again. */
static bool read_move(const struct admission *log, uint32_t index, struct admission_entry *entry)
{
    const struct admission_item *item = &log->items[index];
    if (log->identities[item->subject].vm != index + 1)
        return false;
    admission_decode(log, index, entry);
    struct ppn_node_id author = admission_key_node(&log->identities[item->author].key);
    return entry->as.vm.number != 0 && ppn_node_id_equal(&entry->as.vm.to, &author);
}

static bool read_loan(const struct admission *log, uint32_t index, struct admission_loan *loan)
{
    struct admission_entry entry;
    struct admission_member blocks;
    if (!read_move(log, index, &entry))
        return false;
    const struct admission_vm *vm = &entry.as.vm;
    const struct admission_member *to = successor(log, &vm->to);
    if (to == NULL || (to->rights & PPN_RIGHT_RENTED) != 0 ||
        !home_blocks(log, &vm->home, &blocks) || ppn_node_id_equal(&blocks.id, &to->id))
        return false;
    *loan = (struct admission_loan){.vm = vm->id, .home = blocks.id, .to = to->id};
    memcpy(loan->ipv4, blocks.guests4, sizeof(loan->ipv4));
    memcpy(loan->ipv6, blocks.guests6, sizeof(loan->ipv6));
    loan->ipv6[15] = (uint8_t)vm->number;
    if (!ppn_address_is_zero(loan->ipv4))
        loan->ipv4[15] = (uint8_t)vm->number;
    return true;
}

/* The two sides of a partition can lend the same address to two VMs. The VM with the lower id keeps
 * it. */
static int compare(const void *one, const void *two)
{
    const struct admission_loan *a = one, *b = two;
    int order = memcmp(a->ipv6, b->ipv6, sizeof(a->ipv6));
    return order != 0 ? order : memcmp(a->vm.bytes, b->vm.bytes, sizeof(a->vm.bytes));
}

uint32_t admission_loans(const struct admission *log, struct admission_loan **loans)
{
    uint32_t count = 0, kept = 0;
    struct admission_loan *list = admission_take(log->vm_count, sizeof(*list));
    for (uint32_t i = 0; i < log->vm_count; i++)
        count += read_loan(log, log->vms[i], &list[count]);
    qsort(list, count, sizeof(*list), compare);
    for (uint32_t i = 0; i < count; i++) {
        if (kept == 0 || memcmp(list[kept - 1].ipv6, list[i].ipv6, sizeof(list->ipv6)) != 0)
            list[kept++] = list[i];
    }
    *loans = list;
    return kept;
}

void admission_numbers_lent(const struct admission *log, const struct ppn_node_id *home,
                            bool lent[static ADMISSION_VM_LAST + 1])
{
    for (uint32_t i = 0; i < log->vm_count; i++) {
        struct admission_entry entry;
        if (!read_move(log, log->vms[i], &entry))
            continue;
        const struct admission_vm *vm = &entry.as.vm;
        const struct admission_member *member = successor(log, &vm->home);
        const struct admission_member *to = successor(log, &vm->to);
        bool gone = to == NULL && admission_membership(log, &vm->to) == ADMISSION_REVOKED;
        if (member != NULL && ppn_node_id_equal(&member->id, home) && to != member && !gone)
            lent[vm->number] = true;
    }
}

bool admission_guest_home(const struct admission *log, const uint8_t ipv6[static 16],
                          struct ppn_node_id *home)
{
    for (uint32_t i = 0; i < log->identity_count; i++) {
        struct admission_member blocks;
        admission_guests_of(log, i, &blocks);
        if (!ppn_address_is_zero(blocks.guests6) &&
            memcmp(blocks.guests6, ipv6, ADMISSION_MESH_PREFIX_BITS / 8) == 0) {
            *home = admission_key_node(&log->identities[i].key);
            return true;
        }
    }
    return false;
}
