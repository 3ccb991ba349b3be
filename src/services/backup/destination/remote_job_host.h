// SPDX-License-Identifier: ISC
#pragma once

/* The server side of a remote restic job (remote_job.h), on the machine with the folder. A job
 * needs no disk space here, and lasts until the client sends "end" or stops polling. */

#include "services/backup/destination/restic.h"

struct node_remote_job_host;

enum { NODE_REMOTE_JOBS_MAX = 64, NODE_REMOTE_SERVED_MAX = 4 };

enum node_remote_job_verb {
    NODE_REMOTE_JOB_LIST,
    NODE_REMOTE_JOB_DESCRIBE,
    NODE_REMOTE_JOB_DUMP,
    NODE_REMOTE_JOB_SERVE,
    NODE_REMOTE_JOB_CHECK,
    NODE_REMOTE_JOB_END
};

struct node_remote_job_request {
    struct ppn_request_id id;
    struct ppn_node_id asker;
    enum node_remote_job_verb verb;
    const struct restic_repository *repo;
    char snapshot[RESTIC_ID_TEXT];
    bool accept_damage, overlay; /* for a dump */
    uint32_t skip_pieces;        /* for a check */
};

/* The caller has checked that the asker may read backups, and that the folder is on this machine.
 * The answer's "state" is "begun", "working", "ready" or "ended". "working" comes with
 * "done_bytes", "total_bytes" and "queued". "ready" comes with the "answer" of ppn-backup. Returns
 * NULL after a failure. */
json_t *node_remote_job_host_answer(struct node_remote_job_host *host,
                                    const struct node_remote_job_request *request,
                                    struct ppn_failure *failure);

/* Both arguments must stay valid. Returns NULL if memory runs out. */
struct node_remote_job_host *node_remote_job_host_open(const struct node_flows *flows,
                                                       struct node_restics *restics);
/* NULL is allowed. */
void node_remote_job_host_close(struct node_remote_job_host *host);
