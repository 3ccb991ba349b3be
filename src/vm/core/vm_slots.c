// SPDX-License-Identifier: ISC
#include "lib/base/assert.h"
#include "lib/base/limits.h"
#include "vm/core/vm.h"

void vm_slots_separate(struct vm_slot *slots, uint32_t count)
{
    bool taken[PPN_VMS_MAX + 1] = {false};
    uint32_t next = 0;
    PPN_ASSERT(count <= PPN_VMS_MAX);
    for (uint32_t i = 0; i < count; i++)
        taken[slots[i].slot] = taken[slots[i].slot] || slots[i].fixed;
    for (uint32_t i = 0; i < count; i++) {
        if (slots[i].fixed)
            continue;
        slots[i].moved = taken[slots[i].slot];
        taken[slots[i].slot] = true;
    }
    for (uint32_t i = 0; i < count; i++) {
        if (!slots[i].moved)
            continue;
        while (taken[next])
            next++;
        PPN_ASSERT(next < PPN_VMS_MAX);
        taken[next] = true;
        slots[i].slot = next;
    }
}
