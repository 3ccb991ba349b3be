// SPDX-License-Identifier: ISC
#pragma once

/* File work of a clone, an export or an import, in short turns on the daemon's worker threads. */

#include "node/pool/pool.h"

/* This must be the first member of a struct from malloc, which node_job_drop frees. */
struct node_job {
    /* Runs in a worker thread, and returns true to get another turn. */
    bool (*run)(struct node_job *job);
    /* Runs in the loop, after the last turn or the first failure. It may restart or drop the job. */
    void (*done)(struct node_job *job);
    /* Frees what the struct holds. */
    void (*release)(struct node_job *job);
    struct ppn_failure failure;

    const struct node_pool *pool;
    struct os_timer retry;
    bool submitted, again, dropped;
};

void node_job_start(struct node_job *job, const struct node_pool *pool);
/* Frees the job, now or after its current turn. `done` is not called. NULL is allowed. */
void node_job_drop(struct node_job *job);
