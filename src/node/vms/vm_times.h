// SPDX-License-Identifier: ISC
#pragma once

/* The times of replicas travel separately from the VM list, because every round changes one.
 *
 * The digest of a list covers only whether each replica has a time. The VMs' node sends the times
 * to each member when they change, every NODE_VM_TIMES_REPEAT_S, and before it answers that a list
 * is unchanged. They apply only to the list with the same digest.
 *
 * A lost frame or a crash must make replicas seem older, and never newer. So a time that goes back,
 * as after a clock was corrected or a replica's machine was restored, changes the digest, and the
 * members store it at once. */

#include "lib/base/slice.h"
#include "lib/model/publication.h"
#include "lib/model/vm.h"
#include "pool/wire/peer.h"

enum { NODE_VM_TIMES_REPEAT_S = 120 };

/* What the previous digest was made from. It starts as zeros. */
struct node_vm_times_history {
    uint8_t times[PPN_VMS_MAX * WIRE_VM_TIME_SIZE];
    size_t size;
    uint64_t setbacks; /* how often a time has gone back */
};

/* The digest of a list, which does not change while its times only advance. `infos` is unchanged
 * afterwards. */
uint64_t node_vm_times_list_digest(struct node_vm_times_history *history, struct ppn_vm_info *infos,
                                   uint32_t count, const struct ppn_publications *publications);
/* Whether `after` is the same as `before`, except perhaps for a later time. */
bool node_vm_only_time_advanced(const struct ppn_vm_info *before, const struct ppn_vm_info *after);

/* Appends the VM's id and time, if it has one. */
void node_vm_times_write(struct ppn_writer *writer, const struct ppn_vm_info *info);
/* Sets the VM's time if `times` has another one for it, and returns whether it did. */
bool node_vm_times_apply(struct ppn_slice times, struct ppn_vm_info *info);
