// SPDX-License-Identifier: ISC
#pragma once

/* Reads the publications in the stored list of one member, for a takeover. */

#include "node/vms/directory.h"

/* Calls `fn` for each publication that this other member has listed for the VM. They have valid
 * signatures, but the member need not own the VM any more. */
void node_directory_listed_ports(const struct node_directory *directory,
                                 const struct ppn_node_id *id, const struct ppn_request_id *vm,
                                 node_publication_fn *fn, void *context);
