// SPDX-License-Identifier: ISC
#pragma once

/* Evaluates whether a VM's app is responding, from the lines "app ok" and "app failed" that its
 * guest writes. Pure. The state is not stored, and it never stops a VM.
 *
 *   NONE      -> STARTING   the VM runs, and is an app
 *   STARTING  -> OK         "app ok". An "app failed" is normal here, and is ignored
 *   STARTING  -> FAILED     after VM_HEALTH_START_S, even if the guest keeps restarting
 *   OK        -> FAILED     "app failed", or no line for VM_HEALTH_SILENT_S
 *   FAILED    -> OK         "app ok"
 *   OK, FAILED -> STARTING  the guest restarts, after its app has answered
 *
 * Each change is sent to the entire pool. So whatever a guest writes, the state changes at most
 * once in VM_HEALTH_PAUSE_S. A later change is delayed, but never lost. */

#include "lib/base/time.h"
#include "lib/model/app.h"

enum {
    VM_HEALTH_START_S = 600, /* multiplied by VM_BOOT_EMULATED without KVM */
    VM_HEALTH_SILENT_S = 300,
    VM_HEALTH_PAUSE_S = 15
};

/* All zeros for a new process. */
struct vm_health {
    enum ppn_health shown;
    enum ppn_health last_report;    /* the last line; NONE until the first "app ok" of this boot */
    struct ppn_instant since;       /* when that line arrived, or when the wait for it began */
    struct ppn_instant pause_until; /* `shown` does not change before this */
    struct ppn_instant check_at;
};

/* Records the line "app ok" or "app failed". */
void vm_health_hear(struct vm_health *health, struct ppn_instant now, bool ok);

/* Call it when the guest has restarted. */
void vm_health_reset(struct vm_health *health, struct ppn_instant now);

/* Call it after each event, and at vm_health_deadline. `runs` says that the VM is running and is an
 * app. Returns true if `shown` has changed. */
bool vm_health_judge(struct vm_health *health, struct ppn_instant now, bool runs, bool kvm);

static inline struct ppn_instant vm_health_deadline(const struct vm_health *health)
{
    return health->shown == PPN_HEALTH_NONE ? PPN_NEVER : health->check_at;
}
