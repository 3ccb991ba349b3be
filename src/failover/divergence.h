// SPDX-License-Identifier: ISC
#pragma once

/* Corrects a failover's verdict when the VM's old machine returns with writes that the VM lacks. That
 * machine judges its superseded disk by the lease that it had, and stores the result with the disk:
 *
 *   its lease when it learns of the failover      status.protection.divergence
 *   it made every flush wait for the replica      NONE
 *   a person overrode it with `ppn thaw`          CONFIRMED
 *   there is none, although the VM has --sync     POSSIBLE, and CONFIRMED if the verdict was in-step
 *
 * A CONFIRMED disk is a problem, and does not expire from the trash. The machine that gave the verdict
 * sees it in the list of VMs, and rewrites the result of its takeover, and with it the history.
 *
 * Invariant: the lease is not forgotten before the judgement is on the disk.
 *
 *   what happens                      then
 *   either daemon restarts            both work from what is stored, so the next check continues
 *   the takeover is still running     it is corrected once it has ended
 *   its task has been erased          only the old machine's entry in the history corrects it */

#include "base/vm.h"
#include "os/os_loop.h"

struct node_flows;

struct node_divergence {
    const struct node_flows *flows;
    struct os_timer timer;
};

/* The struct must not move until it is closed. */
void node_divergence_open(struct node_divergence *divergence, const struct node_flows *flows);
void node_divergence_close(struct node_divergence *divergence);

/* Marks a disk in this node's trash as CONFIRMED, and records that in the history. */
void node_divergence_confirm(const struct node_flows *flows, const struct ppn_vm_info *old);
