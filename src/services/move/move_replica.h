// SPDX-License-Identifier: ISC
#pragma once

/* The source's side of a move to the machine that has the VM's replica (docs/internals/move.md). */

#include "node/pool/flows.h"
#include "vm/migrate/vm_departure.h"

/* Whether the target can build the VM on its replica, so that only the changes are sent. */
bool node_move_uses_replica(const struct node_flows *flows, const struct vm_departure *departure,
                            const struct ppn_request_id *vm, const struct ppn_node_id *target);

/* What happens to the VM's old disk after such a move. In all cases but the first it is deleted, and
 * the VM's new machine starts a replica elsewhere at once if it can. */
enum node_old_disk {
    NODE_OLD_DISK_REPLICA,
    NODE_OLD_DISK_UNWANTED,   /* this machine does not store this VM's replica */
    NODE_OLD_DISK_REPLACED,   /* it is too full, and a third machine has space */
    NODE_OLD_DISK_UNREPLACED, /* it is too full, and no other machine has space */
};
/* Both the plan and the end of the move call this. */
enum node_old_disk node_move_old_disk(const struct node_flows *flows,
                                      const struct ppn_vm_info *info,
                                      const struct ppn_node_id *target);

/* Brings the replica up to date. Zero it, and then call node_move_catch_up periodically. */
struct node_move_catching_up {
    bool begun, ended;
    bool fitting, fitted; /* vm_departure_fit_changes has been called, and has answered */
    struct ppn_failure fit;
    int64_t since_ms;
};
/* Returns BUSY if it must be called again. After OK, the replica is at *point, which is newer than
 * the first call, and stays there while the departure is open. The changes since then fit on this
 * machine. */
enum ppn_error node_move_catch_up(const struct node_flows *flows, struct vm_departure *departure,
                                  const struct ppn_ownership_record *move,
                                  struct node_move_catching_up *state, struct ppn_request_id *point,
                                  struct ppn_failure *failure) PPN_CHECK;
