// SPDX-License-Identifier: ISC
#pragma once

/* How a backup ended, for the listener of node_backups_listen. */

#include "lib/base/error.h"
#include "lib/base/id.h"

struct node_backup_outcome {
    struct ppn_request_id task, vm;
    const char *repo;                  /* the repository's location */
    const char *snapshot;              /* NULL after a failure */
    int64_t unix_ms;                   /* when the data was captured */
    const struct ppn_failure *failure; /* NULL if the backup is complete */
    const struct ppn_failure *cause;   /* the same failure, without the VM's name */
};
