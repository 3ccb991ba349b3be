// SPDX-License-Identifier: ISC
#pragma once

/* A folder can be opened only by its own machine. So another machine of the owner that wants to read
 * a backup there sends it on an *errand*: to list, describe or fetch (restic.h). This is the side that
 * asks; errand_host.h is the other. It repeats POST /v1/backup-errands, always with the same body,
 * until the answer is there and the files of a fetch are pulled.
 *
 *   ask --> "begun", "working" ... --> "ready" --> pull the files --> tell "end"
 *
 * Invariants: an errand only reads the place. Neither side stores it. No path comes from a member.
 *
 *   what fails                       then
 *   restic, the place, its disk      the errand fails with that cause
 *   the folder's machine restarts    the next question begins it again, NODE_ERRAND_BEGINS_MAX times
 *   that machine, or the link        TIMEOUT after NODE_BACKUP_PATIENCE_S
 *   the machine that asks            the other deletes its files after the same time */

#include <jansson.h>

#include "backup/restic/restic_place.h"
#include "node/pool/flows.h"
#include "vm/json/vm_manifest.h"

struct node_errand;

enum { NODE_ERRAND_BEGINS_MAX = 4 };

struct node_errand_config {
    const struct node_flows *flows;
    const struct restic_place *place;
    const char *verb;
    const char *snapshot;  /* NULL for a list */
    const char *directory; /* for the files of a fetch; else NULL */
    size_t answer_max;     /* bytes */
    void *context;
    void (*progress)(void *context, uint64_t done_bytes, uint64_t total_bytes);
    /* Once, from the loop, with the answer of ppn-backup or a failure. It must close the errand. */
    void (*done)(void *context, const json_t *answer, const struct ppn_failure *failure);
};

/* It copies the place and the texts. NULL: out of memory. */
struct node_errand *node_errand_open(const struct node_errand_config *config);
/* At any time. NULL is allowed. */
void node_errand_close(struct node_errand *errand);

struct ppn_hash node_errand_file_key(const struct ppn_request_id *id, enum vm_manifest_file file);
