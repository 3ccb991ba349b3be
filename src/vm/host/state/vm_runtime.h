// SPDX-License-Identifier: ISC
#pragma once

/* The runtime folder: a folder in memory that only ppn-node can enter. It outlives ppn-node, but
 * not a power-off.
 *
 *   keys                    a table of the keys of this node's VMs, locked into memory
 *   logs/UUID/console.log   what an encrypted guest has written to its serial port
 *
 * A slot of the table holds a key's id and the key. ppn-node may die while it writes one, so a slot
 * is valid only if the id matches the key. */

#include "lib/base/error.h"
#include "lib/base/limits.h"
#include "pool/keys/vm_key.h"
#include "vm/qemu/vm_image.h"

#define VM_RUNTIME_LOGS "logs"

enum { VM_RUNTIME_KEYS = 2 * PPN_VMS_MAX }; /* extra slots for VMs that arrive and leave */

struct vm_runtime_key {
    uint8_t id[PPN_KEY_ID_SIZE];
    struct vm_key key;
};

struct vm_runtime {
    char path[VM_PATH_MAX + 1];
    int table_fd;                /* its lock excludes other nodes on this machine */
    struct vm_runtime_key *keys; /* VM_RUNTIME_KEYS slots; NULL if the folder is not open */
};

/* Creates the folder if it is missing. Fails with UNSUPPORTED, and creates nothing, if the folder
 * would be on a disk or `path` is NULL. The failure's text has the next step. */
enum ppn_error vm_runtime_open(const char *path, struct vm_runtime *runtime,
                               struct ppn_failure *failure) PPN_CHECK;
/* The keys stay in the folder. */
void vm_runtime_close(struct vm_runtime *runtime);
