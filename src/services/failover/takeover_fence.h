// SPDX-License-Identifier: ISC
#pragma once

/* Fences a VM whose disk is damaged, so that it can be taken over although its machine is on.
 *
 * Right before it writes the ownership record, the replica's machine (the target) asks the VM's
 * machine to fence the VM. That machine verifies the damage, kills the guest, and keeps it off
 * until the record arrives, or for two minutes. A takeover then needs no proof that the machine is
 * off. A machine that has lost the VM (services/replica/missing_vms.h) only confirms the loss.
 *
 *   the disk is not damaged, or a task has the VM    refused; nothing has changed
 *   the machine does not answer                      the takeover fails
 *   the target dies before its record                the fence expires */

#include "lib/base/error.h"
#include "lib/base/id.h"

struct node_fence;
struct node_flows;
struct node_survey;

/* ---- at the target ---- */

struct node_fence_request {
    /* `failure` is NULL if the guest is off. BUSY means that the guest is being killed, so ask
     * again. */
    void (*done)(void *context, const struct ppn_failure *failure);
    void *context;
    struct node_survey *survey; /* this field and the next are private */
    struct ppn_failure failure;
};

/* `done` is called once, from the loop. Returns false if memory runs out. */
bool node_fence_ask(struct node_fence_request *request, const struct node_flows *flows,
                    const struct ppn_node_id *machine, const struct ppn_request_id *vm);
void node_fence_cancel(struct node_fence_request *request);

/* ---- at the VM's machine ---- */

/* Adds a fence to the list, or renews it. The result is what the target's `done` receives. */
enum ppn_error node_fence_set(struct node_fence **fences, const struct node_flows *flows,
                              const struct ppn_request_id *vm,
                              struct ppn_failure *failure) PPN_CHECK;
void node_fences_close(struct node_fence **fences);
