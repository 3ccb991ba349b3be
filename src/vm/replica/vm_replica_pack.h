// SPDX-License-Identifier: ISC
#pragma once

/* Reads what a VM needs besides its disk from a pack (vm_pack.h) in memory: the record, the seed
 * and the firmware state. Other files are skipped, so the result names no snapshot. Pure. */

#include "lib/base/slice.h"
#include "lib/model/vm_firmware_state.h"
#include "vm/core/vm_msg.h"

enum { VM_REPLICA_PACK_MAX = 2 * 1024 * 1024 };

/* The slices point into the parsed bytes. */
struct vm_replica_pack {
    struct vm_record record;
    struct ppn_slice seed;
    struct ppn_slice firmware[VM_FIRMWARE_STATES]; /* empty if the VM has none */
    struct ppn_hash hash;                          /* BLAKE2b of the whole pack */
};

/* Fails with INVALID if the pack is damaged, or belongs to another VM. Fails with VERSION if a
 * newer PPN wrote its record, in which case only the hash is set. */
enum ppn_error vm_replica_pack_parse(struct ppn_slice bytes, const struct ppn_request_id *id,
                                     struct vm_replica_pack *pack,
                                     struct ppn_failure *failure) PPN_CHECK;
