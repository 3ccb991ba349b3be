// SPDX-License-Identifier: ISC
#pragma once

/* The task that moves all VMs off a machine. It runs on the node that got the request, because that
 * node signs the permission for each move. One VM moves at a time, so each plan takes the earlier
 * moves into account.
 *
 *   step "cordon"   the machine takes no new VMs
 *   step "move"     once for each VM; the id of its move is on the disk before the move begins
 *
 *   what happens                     then
 *   a move is refused, or fails      the VM stays, the cause is noted, and the next VM is tried
 *   this daemon restarts             it requests the same move again, and gets the same task
 *   the machine does not answer      the drain waits a minute, or without limit for a move that has
 *                                    begun
 *   this daemon or the machine has   a target that still seems dead gets a minute to answer
 *     just started
 *   the user cancels                 the current move is cancelled; the machine stays cordoned
 *
 * A reboot is a drain after which the VMs return. It moves only running VMs, only live, and only to
 * machines that are not rented. The task may run on the machine that reboots, and is then resumed
 * after the boot.
 *
 *   check -> cordon -> move... -> reboot -> uncordon -> return... -> cordon again, if it was -> wait
 *
 * Invariants: one task reboots a machine at most once, because its request names the current boot
 * id. No VM is shut down without consent, which the machine itself checks (reboot_host.h).
 *
 *   the machine cannot reboot        the task fails at "check", and nothing has changed
 *   a VM cannot move, and may not    there is no reboot; the other VMs return, and the task fails
 *     be shut down
 *   the machine does not return      the task fails after 30 minutes, and the VMs keep running
 *                                    where they are
 *   a VM cannot return               it keeps running where it is, and the task fails at its end
 *   the user cancels                 all VMs stay where they are; a requested reboot continues */

#include "node/tasks/tasks.h"
#include "services/move/move_stall.h"

struct node_flows;

enum node_reboot_order { NODE_REBOOT_LATER, NODE_REBOOT_NOW, NODE_REBOOT_OVER };

/* If the task that reboots this machine has "hooked" in its state, it calls this hook once the VMs
 * have moved away, and again after the boot, until the answer is NODE_REBOOT_OVER. Only then do the
 * VMs return. */
struct node_reboot_hook {
    enum node_reboot_order (*ask)(void *context, const struct ppn_request_id *task);
    void *context;
};

/* The context of this kind of task is the struct node_flows. */
extern const struct node_task_kind node_drain_kind, node_reboot_kind;

/* The last three arguments say which VMs may be restarted, move to a rented machine, or lose their
 * USB devices. Each is true for all VMs, or an array of ids. This takes ownership of them. */
struct node_task_step node_drain_first_step(const struct ppn_node_id *node, json_t *may_restart,
                                            json_t *may_rent, json_t *may_lose_usb);
/* The same for a reboot. `may_shut_down` says which VMs may still run on the machine when it
 * reboots. */
struct node_task_step node_reboot_first_step(const struct ppn_node_id *node, json_t *may_shut_down);

/* Calls `report` for each drain or reboot that has lost contact with its current move. */
void node_drains_report(const struct node_flows *flows, node_move_stall_fn *report, void *context);
