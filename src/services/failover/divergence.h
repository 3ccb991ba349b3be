// SPDX-License-Identifier: ISC
#pragma once

/* Decides whether the disk that a failover left on this machine may have writes that the VM does
 * not have. Such a disk is CONFIRMED (status.protection.divergence): it is reported as a problem,
 * and does not expire from the trash. Any of this evidence is enough:
 *
 *   its guest ran while the replica's machine was out of reach    see unconfirmed_runs.h
 *   its guest was running, and not frozen, when the record came
 *   the disk was written after the failover's time                also for a disk that 0.6.0 trashed
 *   a user overrode its lease with `ppn thaw`
 *   the verdict was "interrupted"                                 see node/vms/interruptions.h
 *   the verdict was "in-step", but it had no lease (POSSIBLE)
 *   an older release ran its guest, and the failover's time or the disk's time is unknown
 *
 * Only the third compares the clocks of two machines, and a wrong clock cannot cancel the others.
 *
 * The machine that gave the verdict "in-step" sees a CONFIRMED disk in the list of VMs. It then
 * corrects the result of its takeover, which also corrects the history.
 *
 * Invariant: the lease is kept until the result of its evaluation is on the disk.
 *
 *   what happens                      then
 *   either daemon restarts            both work from what is stored, so the next check continues
 *   the takeover is still running     it is corrected once it has ended
 *   the verdict's machine is dead,    any member passes on the interruption record
 *     or has erased the task
 *   it cannot sign that record        the member that granted the takeover asks it, and signs
 *   nobody has signed it              all members are asked for their tasks
 *   the VM has changed owner again    the failover's time comes from its task
 *   no member has that task           the disk is kept, unless it is accounted for. Members that
 *                                     are down get ten minutes, and trash ages only by the hour */

#include "lib/model/vm.h"
#include "lib/os/os_loop.h"

struct node_flows;
struct node_survey;

struct node_divergence {
    const struct node_flows *flows;
    struct os_timer timer; /* checks the VMs of all members */
    struct os_timer own;   /* checks this node's VMs */
    struct node_survey *survey;
    uint64_t asked; /* a digest of the old disks and the members at the last survey */
    struct ppn_instant ask_at;
    bool incomplete; /* a member or a task has yet to give its answer to the last survey */
};

/* The struct must not move until it is closed. */
void node_divergence_open(struct node_divergence *divergence, const struct node_flows *flows);
void node_divergence_close(struct node_divergence *divergence);

/* Call it when a VM of this node or the state of a member has changed. */
void node_divergence_touch(struct node_divergence *divergence);

/* Marks a disk in this node's trash as CONFIRMED, and records that in the history. */
void node_divergence_confirm(const struct node_flows *flows, const struct ppn_vm_info *old);
