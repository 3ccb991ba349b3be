// SPDX-License-Identifier: ISC
#pragma once

/* The list of running sends, pulls and tunnels, which the files of this folder share. */

#include <stdatomic.h>

#include "lib/base/id.h"
#include "lib/os/os_worker.h"
#include "node/pool/pool.h"

struct node_transfer_job;

struct node_transfer_jobs {
    const struct node_pool *pool;
    struct node_transfer_job *first;
    atomic_uint sending; /* connections that share the limit of the setting transfer-rate */
};

struct node_transfer_kind {
    /* Stops the job's traffic with a revoked member, or with all members if that is NULL. It must
     * not free any job. */
    void (*drop)(struct node_transfer_job *job, const struct ppn_node_id *peer);
    /* Called when the daemon stops. It frees the job without any callback. */
    void (*close)(struct node_transfer_job *job);
    /* Called when the peer has dialled a tunnel with the job's key. Returns true if the job took
     * ownership of `fd`. May be NULL. */
    bool (*accept)(struct node_transfer_job *job, int fd);
};

/* The first member of each job's struct. */
struct node_transfer_job {
    const struct node_transfer_kind *kind;
    struct ppn_hash key;
    struct ppn_node_id peer;
    struct node_transfer_jobs *jobs;
    struct node_transfer_job *next;
    struct os_worker *thread;
    atomic_bool stop; /* set by the loop; the thread checks it between its steps */
};

/* A struct node_transfers begins with its jobs, so this cast is safe. */
struct node_transfers;
static inline struct node_transfer_jobs *node_transfer_jobs(struct node_transfers *transfers)
{
    return (struct node_transfer_jobs *)transfers;
}

void node_transfer_job_add(struct node_transfer_jobs *jobs, struct node_transfer_job *job);
void node_transfer_job_remove(struct node_transfer_job *job);
/* Runs `work` in a new thread, and then `done` in the loop. Both get the job. */
enum ppn_error node_transfer_job_run(struct node_transfer_job *job, os_work_fn *work,
                                     os_work_done_fn *done, struct ppn_failure *failure) PPN_CHECK;
/* Stops the thread and waits for it. If `done` is still due, it is called before this returns. */
void node_transfer_job_join(struct node_transfer_job *job);
