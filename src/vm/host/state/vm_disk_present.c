// SPDX-License-Identifier: ISC
#include "vm/host/state/vm_disk_present.h"

#include "vm/host/state/vm_state.h"

/* A task that only reads the disk, perhaps for hours, runs beside rounds. It gets a head start,
 * because qemu-img cannot open a disk whose bitmaps are being written. */
enum { READER_HEAD_START_S = 10 };

static bool needs_quiet(const struct vm_instance *instance)
{
    struct ppn_instant until = ppn_after(instance->shared_at, ppn_seconds(READER_HEAD_START_S));

    return instance->vm.hold[0] &&
           (instance->rounds_paused || !ppn_due(until, os_now(instance->host->loop)));
}

vm_disk_uses vm_disk_present_beside_log(const struct vm_instance *instance)
{
    const struct vm *vm = &instance->vm;
    vm_disk_uses uses = vm_core_uses(vm);
    bool connected = vm_qmp_negotiated(instance->qmp);

    if (instance->find_tries > 0)
        uses |= VM_USE(ADOPTION);
    if (vm->process != VM_PROCESS_NONE && (instance->exited || !connected))
        uses |= VM_USE(TRANSITION);

    if (instance->catching_up)
        uses |= VM_USE(CATCH_UP);
    else if (instance->departing || (uses & VM_USE(HANDOVER)))
        uses |= VM_USE(MOVE);

    if (needs_quiet(instance))
        uses |= VM_USE(QUIET);
    if (instance->host->growth_look && vm_disk_due(vm))
        uses |= VM_USE(GROWTH);

    if (instance->tracking)
        uses |= VM_USE(ROUND);
    if (instance->host->increments && !instance->tidied && connected &&
        vm_disk_allows(VM_USE_CLEANUP, uses))
        uses |= VM_USE(CLEANUP);
    return uses;
}

vm_disk_uses vm_disk_present(const struct vm_instance *instance)
{
    const struct vm_host *host = instance->host;
    bool log_changes = host->write_logs && host->write_log_changes(instance);

    return vm_disk_present_beside_log(instance) | (log_changes ? VM_USE(LOG_CHANGE) : 0);
}

struct vm_disk_answer vm_disk_ask(const struct vm_instance *instance, enum vm_disk_use use)
{
    return vm_disk_decide(use, vm_disk_present(instance));
}

bool vm_disk_may(const struct vm_instance *instance, enum vm_disk_use use)
{
    return vm_disk_ask(instance, use).verdict == VM_DISK_GO;
}
