// SPDX-License-Identifier: ISC
#include "lib/model/balloon.h"

#include "lib/base/number.h"
#include "lib/model/vm_fields.h"

uint64_t ppn_balloon_returned_bytes(const struct ppn_vm_config *config,
                                    const struct ppn_vm_status *status)
{
    uint64_t share = status->balloon.share_bytes;

    return share != 0 ? ppn_minus(ppn_vm_sizes_now(config, status).memory_bytes, share) : 0;
}

static bool is_ready(const struct ppn_vm_config *config, const struct ppn_vm_status *status)
{
    return status->balloon.state == PPN_BALLOON_READY && config->demand.min_memory_bytes != 0;
}

uint64_t ppn_balloon_boot_saving_bytes(const struct ppn_vm_config *config,
                                       const struct ppn_vm_status *status)
{
    /* A pending resize changes what the next boot needs. */
    if (!is_ready(config, status) || status->balloon.boot_bytes == 0 ||
        status->outdated.memory_bytes != 0)
        return 0;

    return ppn_minus(config->demand.memory_bytes,
                     ppn_max(config->demand.min_memory_bytes, status->balloon.boot_bytes));
}

uint64_t ppn_balloon_saving_bytes(const struct ppn_vm_config *config,
                                  const struct ppn_vm_status *status)
{
    uint64_t returned = ppn_balloon_returned_bytes(config, status);
    uint64_t size = ppn_vm_sizes_now(config, status).memory_bytes;
    bool runs = status->state == PPN_VM_STARTING || status->state == PPN_VM_RUNNING;

    if (status->state == PPN_VM_WAITING)
        return ppn_max(returned, ppn_balloon_boot_saving_bytes(config, status));
    if (runs && is_ready(config, status))
        return ppn_max(returned, ppn_minus(size, config->demand.min_memory_bytes));
    return runs || status->state == PPN_VM_PAUSED || status->state == PPN_VM_STOPPING ? returned
                                                                                      : 0;
}

const char *ppn_balloon_text(enum ppn_balloon_state state)
{
    switch (state) {
    case PPN_BALLOON_UNTESTED:
        return "has not shown yet that it can shrink";
    case PPN_BALLOON_NEEDS_RESTART:
        return "cannot shrink until it is restarted";
    case PPN_BALLOON_NO_DRIVER:
        return "cannot shrink, because no balloon driver is running in it";
    case PPN_BALLOON_REFUSED:
        return "did not shrink when it was asked to";
    case PPN_BALLOON_IN_USE:
        return "cannot shrink, because it uses more than its minimum";
    case PPN_BALLOON_READY:
        return "has shown that it can shrink";
    case PPN_BALLOON_OFF:
        break;
    }
    return "has no minimum";
}
