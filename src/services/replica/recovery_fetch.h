// SPDX-License-Identifier: ISC
#pragma once

/* Fetches the blocks in which a recovery point differs from a VM's disk, into the VM's
 * VM_FETCHED_FOLDER. The caller then applies them with a revert (vm/host/operations/vm_snapshot.h).
 *
 *   the VM's node                                   the target (target_recovery.h)
 *                              -- "open" ------->   offers the point's table and pack
 *   pulls and checks both, and stops the guest
 *   lists the blocks that differ from the table
 *                              -- "extract" ---->   pulls the list, and offers those blocks
 *   pulls them, and checks them against the table
 *                              -- "close" ------>   deletes its files
 *
 * The VM's node keeps repeating its latest request, and the target stores nothing. The table comes
 * from the target, so it detects corruption but not forgery. The caller decides which targets to
 * trust.
 *
 * Invariant: the VM's disk is only read, and does not change from the comparison until the caller
 * releases its hold.
 *
 *   what happens                             then
 *   the target restarts, or the link is cut  the next request repeats the target's work
 *   the target stays silent                  UNREACHABLE; the guest is only stopped once it answers
 *   this daemon restarts                     the caller begins again, with a new session
 *   a needed block of the point is damaged   CORRUPT
 *   a block of the VM's disk is unreadable   it counts as different, and is fetched */

#include "vm/host/control/vm_hold.h"
#include "vm/job/vm_script.h"

struct node_flows;
struct node_member;
struct node_recovery_fetch;

/* A rented machine keeps recovery points only while it has the VM's replica, so any other points
 * that it offers are forged. */
bool node_recovery_may_offer(const struct node_member *member, const char *replica_node);

struct node_recovery_fetch_config {
    const struct node_flows *flows;
    struct vm_hold *hold; /* must outlive the fetch */
    struct ppn_request_id vm;
    struct ppn_node_id target;
    const char *point; /* the name of the recovery point; it is copied */
    struct ppn_duration stop_timeout;
    void *context;
    void (*progress)(void *context, uint64_t done_bytes, uint64_t total_bytes);
    vm_done_fn *done; /* called once, from the loop; it may close the fetch */
};

/* Returns NULL if memory runs out. */
struct node_recovery_fetch *
node_recovery_fetch_begin(const struct node_recovery_fetch_config *config);
/* Ends the fetch at any time, and leaves its folder to the caller. NULL is allowed. */
void node_recovery_fetch_close(struct node_recovery_fetch *fetch);
