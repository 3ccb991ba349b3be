// SPDX-License-Identifier: ISC
#pragma once

/* What a VM needs beside its disk, in the format of vm_pack.h: the record, the seed and the UEFI
 * variables. It has no console log and no snapshots, and the record has nothing that changes while
 * the VM just runs. So its hash tells whether it must be sent again. It holds the login secret. */

#include "vm/disk/vm_pack.h"
#include "vm/guest/vm_fat.h"
#include "vm/host/vm_file.h"
#include "vm/move/vm_departure.h"
#include "vm/qemu/vm_uefi.h"

enum { VM_REPLICA_PACK_MAX = VM_FILE_MAX + VM_FAT_BYTES + VM_UEFI_VARS_BYTES + 8 * VM_PACK_ENTRY };

/* The slices are borrowed. */
struct vm_replica_pack {
    struct vm_record record;
    struct ppn_slice seed;
    struct ppn_slice variables; /* empty: it has none */
    struct ppn_hash hash;       /* BLAKE2b of the whole pack */
};

/* Pure. INVALID: it is damaged, or of another VM. VERSION: its record is of a newer PPN. */
enum ppn_error vm_replica_pack_parse(struct ppn_slice bytes, const struct ppn_request_id *id,
                                     struct vm_replica_pack *pack,
                                     struct ppn_failure *failure) PPN_CHECK;

/* ---- at the source ---- */

/* One of the two is NULL. */
typedef void vm_packed_fn(void *context, const struct ppn_hash *hash,
                          const struct ppn_failure *failure);

struct vm_packing_config {
    struct vm_host *host;
    struct ppn_request_id id;
    struct ppn_hash known; /* if the pack has this hash, nothing is written */
    const char *path;      /* else this file is replaced. Copied */
    vm_packed_fn *done;
    void *context;
};
struct vm_packing;

/* Packs a VM of this host. NOT_FOUND; BUSY. After an error `done` is not called; else once, from the
 * loop, and *packing is invalid from then on. */
enum ppn_error vm_replica_pack(const struct vm_packing_config *config, struct vm_packing **packing,
                               struct ppn_failure *failure) PPN_CHECK;
/* `done` does not come, but the file may still appear. NULL is allowed. */
void vm_packing_cancel(struct vm_packing *packing);
