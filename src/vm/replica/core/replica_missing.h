// SPDX-License-Identifier: ISC
#pragma once

/* Stores the reports of replicas whose VMs this machine does not have (services/replica/missing_vms.h). Any
 * member can invent a report, so no single member may fill the table, and trusted members have
 * priority. Pure. */

#include "lib/model/vm.h"

enum { REPLICA_MISSING_MAX = PPN_VMS_MAX, REPLICA_MISSING_PER_MEMBER = 32 };

struct replica_missing_vm {
    struct ppn_request_id vm;
    char name[PPN_NAME_MAX + 1]; /* the VM's id, if the report has no name */
    struct ppn_node_id target;
    bool trusted; /* the target has `operate`, and is not rented */
    int64_t reported_ms;
};

struct replica_missing {
    uint32_t count;
    struct replica_missing_vm all[REPLICA_MISSING_MAX];
};

/* Adds or renews a report. A report that does not fit is ignored, and its target repeats it
 * later. */
void replica_missing_add(struct replica_missing *missing, const struct replica_missing_vm *report);
void replica_missing_remove(struct replica_missing *missing, const struct ppn_request_id *vm,
                            const struct ppn_node_id *target);
/* Whether any member has reported this VM. */
bool replica_missing_has(const struct replica_missing *missing, const struct ppn_request_id *vm);
/* Returns the report to show: the oldest from a trusted member, or else the oldest of all. Returns
 * NULL if there is none. */
const struct replica_missing_vm *replica_missing_first(const struct replica_missing *missing);
