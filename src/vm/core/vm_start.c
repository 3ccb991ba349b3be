// SPDX-License-Identifier: ISC
#include "vm/core/vm_start.h"

#include "lib/model/priority.h"

enum { BOOT_S = 20 };

bool vm_boots(const struct vm *vm, struct ppn_instant now)
{
    if (vm->process == VM_PROCESS_NONE || vm->pause != VM_PAUSE_NONE)
        return false;
    if (vm->running.ns == PPN_NEVER.ns)
        return true;
    return !vm->boot.reported && !vm->boot.quiet &&
           ppn_between(vm->running, now).ns < ppn_seconds(BOOT_S).ns;
}

static bool waits(const struct vm *vm, bool probed)
{
    return vm->record.status.state == PPN_VM_WAITING && vm->start_at.ns != PPN_NEVER.ns &&
           !vm->kept_off && !vm->record.transit.sealed && (probed || !vm->record.kvm);
}

static bool before(const struct vm *a, const struct vm *b)
{
    struct ppn_claim one = ppn_claim_of(&a->record.id, &a->record.config.demand, false);
    struct ppn_claim two = ppn_claim_of(&b->record.id, &b->record.config.demand, false);

    return ppn_claim_compare(&one, &two) < 0;
}

uint32_t vm_start_order(struct vm *const *vms, uint32_t count, bool probed, struct ppn_instant now,
                        struct vm **due)
{
    uint32_t found = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (!waits(vms[i], probed) || !ppn_due(vms[i]->start_at, now))
            continue;
        uint32_t at = found++;
        for (; at > 0 && before(vms[i], due[at - 1]); at--)
            due[at] = due[at - 1];
        due[at] = vms[i];
    }
    return found;
}

struct ppn_instant vm_start_next(struct vm *const *vms, uint32_t count, bool probed)
{
    struct ppn_instant next = PPN_NEVER;
    for (uint32_t i = 0; i < count; i++)
        if (waits(vms[i], probed))
            next = ppn_earlier(next, vms[i]->start_at);
    return next;
}
