// SPDX-License-Identifier: ISC
#pragma once

/* Starts and ends ppn-files (services/files/reader/files_protocol.h), as the user ppn-files or else as nobody. */

#include "lib/model/vm.h"
#include "lib/os/os_child.h"
#include "node/pool/pool.h"
#include "pool/keys/vm_key.h"

#define FILES_CHILD_FOLDER "/dev/shm/ppn-files-XXXXXX"

struct files_child {
    struct os_child *process; /* the caller clears it when the process has ended */
    int requests, disk;       /* this side of its sockets; `disk` blocks */
    char folder[sizeof(FILES_CHILD_FOLDER)];
};

#define FILES_CHILD_NONE ((struct files_child){.requests = -1, .disk = -1})

/* `key` is NULL for a plain disk. Call files_child_end even after a failure. */
enum ppn_error files_child_start(struct files_child *child, const struct node_pool *pool,
                                 const struct ppn_demand *demand, const struct vm_key *key,
                                 os_child_exit_fn *on_exit, void *context,
                                 struct ppn_failure *failure) PPN_CHECK;
/* Explains why the program has ended. */
void files_child_explain(const struct node_pool *pool, const struct os_child_result *result,
                         struct ppn_failure *failure);
void files_child_end(struct files_child *child);
