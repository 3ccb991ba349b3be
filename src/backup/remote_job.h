// SPDX-License-Identifier: ISC
#pragma once

/* The client side of a remote restic job (remote_job_host.h is the server side). Only its own machine
 * can open a folder repository, so another of the owner's machines asks it to list, describe or
 * fetch (restic.h). The client repeats the same POST /v1/backup-errands until the answer is ready.
 * For a fetch it asks for a "dump", which it unpacks from a tunnel meanwhile. A machine without
 * PPN_FEATURE_BACKUP_STREAMS makes the files itself, and the client pulls them.
 *
 *   ask --> "begun", "working" ... --> "ready" --> [pull the files] --> tell "end"
 *
 * Invariants: a remote job only reads the repository. Neither side stores it. No path comes from a
 * member.
 *
 *   what fails                        then
 *   restic, the repository, its disk  the job fails with that cause
 *   the folder's machine restarts     the next poll restarts it, NODE_REMOTE_JOB_BEGINS_MAX times
 *   the tunnel breaks                 the same
 *   that machine, or the link         TIMEOUT after NODE_BACKUP_PATIENCE_S
 *   the machine that asks             the other deletes its files after the same time */

#include <jansson.h>

#include "backup/restic.h"

struct node_remote_job;

enum { NODE_REMOTE_JOB_BEGINS_MAX = 4 };

struct node_remote_job_config {
    const struct node_flows *flows;
    const struct restic_repository *repo;
    struct node_restics *restics;
    json_t *order;         /* as for a local job; it must stay valid */
    const char *directory; /* for the files of a fetch; else NULL */
    size_t answer_max;     /* bytes */
    void *context;
    void (*progress)(void *context, uint64_t done_bytes, uint64_t total_bytes);
    /* Called once, from the loop, with ppn-backup's answer or a failure. It must close the job. */
    void (*done)(void *context, const json_t *answer, const struct ppn_failure *failure);
};

/* Copies what it needs of `config`. Returns NULL if memory runs out. */
struct node_remote_job *node_remote_job_open(const struct node_remote_job_config *config);
/* May be called at any time. NULL is allowed. */
void node_remote_job_close(struct node_remote_job *remote);

/* The tunnel of a dump has the key of the disk. */
struct ppn_hash node_remote_job_file_key(const struct ppn_request_id *id,
                                         enum vm_manifest_file file);
