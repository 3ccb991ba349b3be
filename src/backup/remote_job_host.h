// SPDX-License-Identifier: ISC
#pragma once

/* The server side of a remote restic job (remote_job.h), on the machine with the folder. A dump needs no
 * room here. The files of a fetch, which only an older client asks for, wait in
 * STATE/backup/errands/ID until it says "end" or falls silent, or the daemon restarts. */

#include "backup/restic.h"

struct node_remote_job_host;

enum { NODE_REMOTE_JOBS_MAX = 64, NODE_REMOTE_SERVED_MAX = 4 };

enum node_remote_job_verb {
    NODE_REMOTE_JOB_LIST,
    NODE_REMOTE_JOB_DESCRIBE,
    NODE_REMOTE_JOB_FETCH,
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
    bool accept_damage, resumable, overlay; /* for a dump */
    uint32_t skip_pieces;                   /* for a check */
};

/* The caller has checked that the asker may read backups, and that the folder is this machine's.
 * The answer has "state": "begun"; "working", with "done_bytes", "total_bytes" and "queued"; "ready",
 * with the "answer" of ppn-backup and the names of the offered "files" as keys; or "ended". NULL: see
 * the failure. */
json_t *node_remote_job_host_answer(struct node_remote_job_host *host,
                                    const struct node_remote_job_request *request,
                                    struct ppn_failure *failure);

/* Both arguments must stay valid. Returns NULL if memory runs out. */
struct node_remote_job_host *node_remote_job_host_open(const struct node_flows *flows,
                                                       struct node_restics *restics);
/* NULL is allowed. */
void node_remote_job_host_close(struct node_remote_job_host *host);
