// SPDX-License-Identifier: ISC
#include "vm/host/vm_disk_claim.h"

#include "vm/host/vm_instance.h"

bool vm_disk_claim(struct vm_instance *instance, enum vm_disk_use use)
{
    enum vm_disk_verdict verdict = vm_disk_ask(instance, use).verdict;

    /* Work that waits holds no claim, because what it waits for may be waiting for that claim. */
    if (verdict == VM_DISK_WAIT)
        vm_disk_release(instance, use);
    else
        instance->disk_claims |= 1u << use;
    return verdict == VM_DISK_GO;
}

void vm_disk_release(struct vm_instance *instance, enum vm_disk_use use)
{
    if (!(instance->disk_claims & 1u << use))
        return;

    instance->disk_claims &= ~(1u << use);
    if (instance->host->tell_hold)
        instance->host->tell_hold(instance);
    vm_instance_continue(instance);
}
