// SPDX-License-Identifier: ISC
#include "vm/core/vm_health.h"

#include "vm/core/vm_boot.h"

void vm_health_hear(struct vm_health *health, struct ppn_instant now, bool ok)
{
    if (!ok && health->heard == PPN_HEALTH_NONE)
        return;
    health->heard = ok ? PPN_HEALTH_OK : PPN_HEALTH_FAILED;
    health->since = now;
}

void vm_health_reset(struct vm_health *health, struct ppn_instant now)
{
    if (health->heard != PPN_HEALTH_NONE)
        health->since = now;
    health->heard = PPN_HEALTH_NONE;
}

bool vm_health_judge(struct vm_health *health, struct ppn_instant now, bool runs, bool kvm)
{
    enum ppn_health before = health->shown;
    if (!runs) {
        health->shown = PPN_HEALTH_NONE;
        return before != PPN_HEALTH_NONE;
    }
    if (before == PPN_HEALTH_NONE)
        health->since = now;
    bool starts = health->heard == PPN_HEALTH_NONE;
    int64_t limit_s =
        starts ? VM_HEALTH_START_S * (kvm ? 1 : VM_BOOT_EMULATED) : VM_HEALTH_SILENT_S;
    struct ppn_instant limit = ppn_after(health->since, ppn_seconds(limit_s));
    enum ppn_health judged = starts ? PPN_HEALTH_STARTING : health->heard;
    if (ppn_due(limit, now))
        judged = PPN_HEALTH_FAILED;
    if (before == PPN_HEALTH_NONE) {
        health->shown = judged;
    } else if (judged != before && ppn_due(health->pause_to, now)) {
        health->shown = judged;
        health->pause_to = ppn_after(now, ppn_seconds(VM_HEALTH_PAUSE_S));
    }
    if (health->shown != judged)
        health->look_at = health->pause_to;
    else
        health->look_at = judged == PPN_HEALTH_FAILED ? PPN_NEVER : limit;
    return health->shown != before;
}
