// SPDX-License-Identifier: ISC
#pragma once

/* Brings the copies on this node in line with the ownership records and the log. */

#include <stdbool.h>

#include "base/id.h"
#include "base/limits.h"

struct node_ownership;
struct node_pool;
struct vm_host;

/* Verifies the assignment of each copy, and notes in the copy whether it is for this machine. Later
 * decisions then need no signature check. */
void node_obey_verify(const struct node_pool *pool, struct vm_host *host);

/* The VMs that the records put on this node, if its daemon started without any VM. Their disk may
 * only not be mounted, so they do not count as deleted. */
struct node_missed {
    uint32_t count;
    struct ppn_request_id vms[PPN_VMS_MAX];
};
void node_obey_note_missed(const struct node_pool *pool, const struct vm_host *host,
                           struct node_missed *missed);

/* Ends and trashes each copy that is not the VM any more, and ends the record of each VM that this
 * node has deleted. False: something has to wait; call it again. */
bool node_obey(const struct node_pool *pool, struct node_ownership *ownership, struct vm_host *host,
               struct node_missed *missed);
