// SPDX-License-Identifier: ISC
#include <string.h>

#include "pool/admission/state.h"

/* Decides which member has a VM that has left the member where it was made.
 * docs/internals/admission.md has the rules. */

/* The key cannot collide with a node id: nobody can make a key that ends with 16 zero bytes. */
struct admission_key admission_vm_key(const struct ppn_request_id *id)
{
    struct admission_key key = {{0}};
    _Static_assert(sizeof id->bytes < sizeof key.bytes, "space for zeros");
    memcpy(key.bytes, id->bytes, sizeof id->bytes);
    return key;
}

static struct admission_vm vm_of(const struct admission *log, uint32_t index)
{
    struct admission_entry entry;
    admission_decode(log, index, &entry);
    return entry.as.vm;
}

/* Whether entry a wins over entry b about the same VM. Every node gets the same result. */
static bool beats(const struct admission *log, uint32_t a, uint32_t b)
{
    const struct admission_item *one = &log->items[a], *two = &log->items[b];
    struct admission_vm x = vm_of(log, a), y = vm_of(log, b);
    if (x.attempt != y.attempt)
        return x.attempt > y.attempt;
    if (ppn_node_id_is_zero(&x.to) != ppn_node_id_is_zero(&y.to))
        return ppn_node_id_is_zero(&x.to);
    if (one->height != two->height)
        return one->height > two->height;
    return ppn_hash_compare(&one->id, &two->id) > 0;
}

void admission_vms_all(struct admission *log)
{
    for (uint32_t i = 0; i < log->vm_count; i++)
        log->identities[log->items[log->vms[i]].subject].vm = 0;
    for (uint32_t i = 0; i < log->vm_count; i++) {
        uint32_t index = log->vms[i];
        struct admission_item *item = &log->items[index];
        uint32_t *vm = &log->identities[item->subject].vm;
        if (item->why == ADMISSION_VOID_NOT && !admission_operated(log, index))
            item->why = ADMISSION_VOID_RIGHTS;
        if (item->why == ADMISSION_VOID_NOT && (*vm == 0 || beats(log, index, *vm - 1)))
            *vm = index + 1;
    }
}

bool admission_vm_find(const struct admission *log, const struct ppn_request_id *id,
                       struct admission_vm *vm)
{
    struct admission_key key = admission_vm_key(id);
    uint32_t identity;
    if (log->vm_count == 0 || !admission_identity_find(log, &key, &identity) ||
        log->identities[identity].vm == 0)
        return false;
    *vm = vm_of(log, log->identities[identity].vm - 1);
    return true;
}
