// SPDX-License-Identifier: ISC
#pragma once

/* Members without PPN_FEATURE_PROBLEMS say some things only in sentences. This is the one place
 * where the daemon reads those. Such members read ours too, so the words matched here must stay. */

#include "base/error.h"
#include "base/vm.h"

/* Gives another member's failure its cause, if it has none. */
void node_older_failure(struct ppn_failure *failure);

/* Gives a seed's denial of this machine its step, if it has none. */
void node_older_denial(struct ppn_failure *denial);

/* Gives the notes of a VM in another member's list their causes, if they have none. */
void node_older_vm(struct ppn_vm_info *info);
