// SPDX-License-Identifier: ISC
#pragma once

/* A removal record lets the pool recognise a copy of a VM from before its removal, after a machine
 * was restored to an earlier day. Pure.
 *
 * Removing a VM raises the revision of its settings, and so does restoring it from the trash. The
 * record names the last such revision, and says which of the two happened:
 *
 *   no record --- ppn rm ---> REMOVED at r <---> UNDONE at a later revision
 *
 * It is an ownership record of the kind LOST, under a key that is no VM's id. Every release stores
 * and forwards such a record, and it affects neither the VM's epoch nor its addresses.
 *
 * INVARIANTS
 *   1. A record concerns one VM on one machine in one epoch. So whatever a machine lists, it cannot
 *      have a copy on another machine sent to the trash.
 *   2. Only a copy with a lower revision than the removal's is affected. The removed copy can
 *      therefore leave the trash without any record, also on a machine that cannot sign one.
 *   3. A throwaway's record never displaces another kind of ended record from the table.
 *
 * WHAT CAN FAIL
 *   power fails before the record is written   It is signed at the next start, from the trash.
 *   the machine may not sign                   A member that may sign does so when it sees the VM
 *                                              in that machine's trash.
 *   no member with the record answers          The copy runs until one does.
 *   the table has forgotten the record         The copy runs. */

#include <stdint.h>

#include "lib/model/ownership.h"

struct ownership_table;

struct ppn_request_id ownership_removal_key(const struct ppn_request_id *vm,
                                            const struct ppn_node_id *node, uint64_t epoch);

/* Whether a copy with this revision is from before a removal that still holds. `record` is the one
 * under the copy's key, or NULL. */
bool ownership_removal_covers(const struct ppn_ownership_record *record, uint32_t revision);
/* The revision that the VM had after its removal. */
uint32_t ownership_removal_revision(const struct ppn_ownership_record *record);

/* A copy as its machine lists it now. */
struct ownership_removal_facts {
    struct ppn_request_id key;
    uint32_t revision;
    bool removed;
    bool recent;    /* it was removed within the last hour */
    bool throwaway; /* it was removed soon after its creation */
    int64_t now_unix_ms;
};

/* Returns whether the table needs a new record for this copy, and if so fills in all but its issuer
 * and signature. */
bool ownership_removal_due(const struct ownership_table *table,
                           const struct ownership_removal_facts *facts,
                           struct ppn_ownership_record *record);
