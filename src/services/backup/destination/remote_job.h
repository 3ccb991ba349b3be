// SPDX-License-Identifier: ISC
#pragma once

/* The client side of a remote restic job (remote_job_host.h is the server side). A folder
 * repository can be opened only by the machine that has it, so the owner's other machines ask that
 * machine to list, describe, check or fetch (restic.h). The client repeats the same POST
 * /v1/backup-errands until the answer is ready. For a fetch it asks for a "dump", which it unpacks
 * from a tunnel while it polls. "serve" also uses a tunnel, but cannot be restarted.
 *
 *   ask --> "begun", "working" ... --> "ready" --> tell "end"
 *
 * Invariants: a remote job only reads the repository. Neither side stores the job. No file path is
 * accepted from a member.
 *
 *   what fails                        then
 *   restic, the repository, its disk  the job fails with that cause
 *   the folder's machine restarts     the next poll restarts it, NODE_REMOTE_JOB_BEGINS_MAX times
 *   the tunnel breaks                 the same
 *   that machine, or the link         TIMEOUT after NODE_BACKUP_TIMEOUT_S
 *   the machine that asks             the other ends the job after the same time */

#include <jansson.h>

#include "node/pool/flows.h"
#include "services/backup/restic/restic_repository.h"

struct node_remote_job;

enum { NODE_REMOTE_JOB_BEGINS_MAX = 4 };

struct node_remote_job_config {
    const struct node_flows *flows;
    const struct restic_repository *repo;
    const json_t *order; /* as for a local job */
    size_t answer_max;   /* in bytes */
    void *context;
    /* The caller unpacks a dump from this socket, and `done` is then called only for a failure. An
     * `fd` of -1 tells it to stop, because the dump starts over. */
    void (*unpack)(void *context, int fd);
    void (*progress)(void *context, uint64_t done_bytes, uint64_t total_bytes);
    /* Called once, from the loop, with ppn-backup's answer or a failure. It must close the job. */
    void (*done)(void *context, const json_t *answer, const struct ppn_failure *failure);
};

/* Copies what it needs of `config`. Returns NULL if memory runs out. */
struct node_remote_job *node_remote_job_open(const struct node_remote_job_config *config);
/* Call this if the dump was interrupted. The other machine knows why, so its next answer either
 * fails the job or restarts it. */
void node_remote_job_hang_up(struct node_remote_job *remote);
bool node_remote_job_is_queued(const struct node_remote_job *remote);
/* May be called at any time. NULL is allowed. */
void node_remote_job_close(struct node_remote_job *remote);

struct ppn_hash node_remote_job_tunnel_key(const struct ppn_request_id *id);
