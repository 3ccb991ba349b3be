// SPDX-License-Identifier: ISC
#include "services/move/core/move_budget.h"

#include "lib/base/number.h"

enum { LEAST_BYTES = 1 << 20 }; /* for an empty overlay, the pack and the VM's record */

static uint64_t kept_bytes(const struct move_budget *budget, enum move_need need)
{
    uint64_t kept = ppn_minus(budget->full_bytes, MOVE_SHUTDOWN_BYTES + MOVE_KEPT_BYTES);

    return need == MOVE_NEED_STEP ? 0 : ppn_min(kept, MOVE_KEPT_BYTES);
}

uint64_t move_budget_shortage(const struct move_budget *budget, enum move_need need)
{
    static const uint64_t least[] = {[MOVE_NEED_STEP] = LEAST_BYTES,
                                     [MOVE_NEED_FAILOVER] = LEAST_BYTES,
                                     [MOVE_NEED_SHUTDOWN] = MOVE_STEP_BYTES,
                                     [MOVE_NEED_PLANNED_SHUTDOWN] = MOVE_SHUTDOWN_BYTES};
    uint64_t bytes = ppn_max(ppn_min(least[need], budget->full_bytes / 2), LEAST_BYTES);

    return ppn_disk_shortage(PPN_WORK_EVACUATION, budget->disk,
                             ppn_minus(bytes + kept_bytes(budget, need), budget->reserve_bytes));
}

uint64_t move_budget_reserve(const struct move_budget *budget, enum move_need need)
{
    const struct ppn_disk_figures *disk = &budget->disk;
    bool shuts_down = need == MOVE_NEED_SHUTDOWN || need == MOVE_NEED_PLANNED_SHUTDOWN;
    uint64_t bytes = shuts_down ? MOVE_SHUTDOWN_BYTES : MOVE_STEP_BYTES;

    /* Released space first refills the blocks that the file system reserves for root. If many of
     * those are missing, QEMU gets preallocated blocks instead. */
    enum ppn_work work =
        disk->deficit_bytes > MOVE_STEP_BYTES ? PPN_WORK_EVACUATION : PPN_WORK_CLEANUP;
    uint64_t left = ppn_minus(budget->reserve_bytes, ppn_disk_shortage(work, *disk, bytes));

    uint64_t most = budget->reserve_bytes + (shuts_down ? disk->free_bytes : 0);
    return ppn_max(left, ppn_min(kept_bytes(budget, need), most));
}
