// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>

#include "pool/admission/state.h"
#include "lib/model/endpoint.h"
#include "lib/model/rights.h"

/* Computes the loans: the addresses that move with a VM to another member. For each VM its
 * ownership record counts, or else its winning VM entry. */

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

/* The addresses of `home`, also after somebody revoked it. False: it has none. */
static bool home_blocks(const struct admission *log, const struct ppn_node_id *home,
                        struct admission_member *blocks)
{
    struct admission_key key = admission_node_key(home);
    const struct admission_member *member = successor(log, home);
    uint32_t identity;
    if (member != NULL) {
        *blocks = *member;
        return !ppn_address_is_zero(member->guests6);
    }
    *blocks = (struct admission_member){.id = *home};
    if (!admission_identity_find(log, &key, &identity))
        return false;
    blocks->rights = admission_was_rented(log, identity) ? PPN_RIGHT_RENTED : 0;
    admission_guests_of(log, identity, blocks);
    return !ppn_address_is_zero(blocks->guests6);
}

/* Decodes a VM entry. True: it is the winning entry, and the VM moved with its addresses. The VM's
 * new node must be the author. So when a lying member is revoked, all addresses that it took are
 * free again. */
static bool read_move(const struct admission *log, const struct admission_records *records,
                      uint32_t index, struct admission_vm *vm)
{
    struct admission_entry entry;
    const struct admission_item *item = &log->items[index];
    if (log->identities[item->subject].vm != index + 1)
        return false;
    admission_decode(log, index, &entry);
    *vm = entry.as.vm;
    struct ppn_node_id author = admission_key_node(&log->identities[item->author].key);
    return ppn_node_id_equal(&vm->to, &author) &&
           (records == NULL || !records->has(records->context, &vm->id));
}

/* The numbers below and above are those of the machine and of its devices. */
static bool has_number(const struct admission_vm *vm)
{
    return vm->number > 1 && vm->number <= ADMISSION_VM_LAST;
}

static void set_addresses(const struct admission_member *blocks, uint32_t number,
                          uint8_t ipv4[static 16], uint8_t ipv6[static 16])
{
    memcpy(ipv4, blocks->guests4, sizeof(blocks->guests4));
    memcpy(ipv6, blocks->guests6, sizeof(blocks->guests6));
    ipv6[15] = (uint8_t)number;
    if (!ppn_address_is_zero(ipv4))
        ipv4[15] = (uint8_t)number;
}

bool admission_vm_addresses(const struct admission *log, const struct admission_vm *vm,
                            uint8_t ipv4[static 16], uint8_t ipv6[static 16])
{
    struct admission_member blocks;
    if (!has_number(vm) || !home_blocks(log, &vm->home, &blocks))
        return false;
    set_addresses(&blocks, vm->number, ipv4, ipv6);
    return true;
}

static bool make_loan(const struct admission *log, const struct admission_vm *vm, bool rented_too,
                      struct admission_loan *loan)
{
    struct admission_member blocks;
    const struct admission_member *to = has_number(vm) ? successor(log, &vm->to) : NULL;
    if (to == NULL || !home_blocks(log, &vm->home, &blocks) ||
        ppn_node_id_equal(&blocks.id, &to->id) ||
        (!rented_too && ((to->rights | blocks.rights) & PPN_RIGHT_RENTED) != 0))
        return false;
    *loan = (struct admission_loan){.vm = vm->id, .home = blocks.id, .to = to->id};
    set_addresses(&blocks, vm->number, loan->ipv4, loan->ipv6);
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

uint32_t admission_loans(const struct admission *log, const struct admission_records *records,
                         struct admission_loan **loans)
{
    uint32_t count = 0, kept = 0, recorded = records != NULL ? records->count : 0;
    struct admission_loan *list = admission_take(log->vm_count + recorded, sizeof(*list));
    struct admission_vm vm;
    for (uint32_t i = 0; i < log->vm_count; i++)
        if (read_move(log, records, log->vms[i], &vm) && make_loan(log, &vm, false, &list[count]))
            count++;
    for (uint32_t i = 0; i < recorded; i++)
        if (make_loan(log, &records->vms[i], true, &list[count]))
            count++;
    qsort(list, count, sizeof(*list), compare);
    for (uint32_t i = 0; i < count; i++) {
        if (kept == 0 || memcmp(list[kept - 1].ipv6, list[i].ipv6, sizeof(list->ipv6)) != 0)
            list[kept++] = list[i];
    }
    *loans = list;
    return kept;
}

static void mark_lent(const struct admission *log, const struct admission_vm *vm,
                      const struct ppn_node_id *home, bool lent[static ADMISSION_VM_LAST + 1])
{
    const struct admission_member *member = successor(log, &vm->home);
    if (!has_number(vm) || member == NULL || !ppn_node_id_equal(&member->id, home))
        return;
    const struct admission_member *to = successor(log, &vm->to);
    bool gone = to == NULL && admission_membership(log, &vm->to) == ADMISSION_REVOKED;
    if (to != member && !gone)
        lent[vm->number] = true;
}

void admission_numbers_lent(const struct admission *log, const struct admission_records *records,
                            const struct ppn_node_id *home, bool lent[static ADMISSION_VM_LAST + 1])
{
    struct admission_vm vm;
    for (uint32_t i = 0; i < log->vm_count; i++)
        if (read_move(log, records, log->vms[i], &vm))
            mark_lent(log, &vm, home, lent);
    for (uint32_t i = 0; records != NULL && i < records->count; i++)
        mark_lent(log, &records->vms[i], home, lent);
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
