// SPDX-License-Identifier: ISC
#include "services/clone/clone_job.h"

#include <stdlib.h>

enum { RETRY_MS = 50 };

static void submit(void *context);

static void work(void *context)
{
    struct node_job *job = context;
    job->again = job->run(job);
}

static void on_turn(void *context, bool cancelled)
{
    struct node_job *job = context;
    job->submitted = false;
    if (job->dropped)
        node_job_drop(job);
    else if (cancelled || job->pool->stopping)
        return; /* the job's owner drops it */
    else if (job->again && job->failure.code == PPN_OK)
        submit(job);
    else
        job->done(job);
}

static void submit(void *context)
{
    struct node_job *job = context;
    job->submitted = os_worker_submit(job->pool->worker, work, on_turn, job) == PPN_OK;
    if (!job->submitted)
        os_timer_after(&job->retry, ppn_ms(RETRY_MS));
}

void node_job_start(struct node_job *job, const struct node_pool *pool)
{
    job->pool = pool;
    job->failure = (struct ppn_failure){0};
    os_timer_init(&job->retry, pool->loop, submit, job);
    submit(job);
}

void node_job_drop(struct node_job *job)
{
    if (job == NULL)
        return;
    job->dropped = true;
    if (job->submitted)
        return;
    if (job->pool != NULL)
        os_timer_stop(&job->retry);
    job->release(job);
    free(job);
}
