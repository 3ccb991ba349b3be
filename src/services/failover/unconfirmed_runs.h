// SPDX-License-Identifier: ISC
#pragma once

/* Notes in a VM's record that its guest runs while the pool may have failed it over or removed it.
 * The note needs no clock, so it also works on a machine that starts without a network or a time.
 *
 *   CONFIRMED -> UNCONFIRMED   The guest runs without a fence, and the replica's machine is gone or
 *                              has not answered since the daemon started. Without a replica, the
 *                              same holds until any member with `operate` has answered.
 *   UNCONFIRMED -> CONFIRMED   This node has just compared its ownership records with that machine,
 *                              and the VM may still run here.
 *
 * A machine that simply dies is therefore CONFIRMED. If the note cannot be written, the disk's time
 * is the only evidence after a power cut (divergence.h).
 *
 * An older release writes no note, so a missing one proves nothing until the VM is *accounted* for:
 * it has been found to belong here, while this node was in contact. */

#include "lib/model/vm.h"

struct node_flows;

/* Updates the note of one VM of this node. Returns false if it is waiting for an answer, and must
 * be called again soon. */
bool node_unconfirmed_runs_review(const struct node_flows *flows, const struct ppn_vm_info *info);
