// SPDX-License-Identifier: ISC
#include "node/transfer/jobs.h"

#include "lib/base/assert.h"

void node_transfer_job_add(struct node_transfer_jobs *jobs, struct node_transfer_job *job)
{
    job->jobs = jobs;
    job->next = jobs->first;
    jobs->first = job;
}

void node_transfer_job_remove(struct node_transfer_job *job)
{
    struct node_transfer_job **at = &job->jobs->first;
    PPN_ASSERT(job->thread == NULL);
    while (*at != job)
        at = &(*at)->next;
    *at = job->next;
}

enum ppn_error node_transfer_job_run(struct node_transfer_job *job, os_work_fn *work,
                                     os_work_done_fn *done, struct ppn_failure *failure)
{
    enum ppn_error error = os_worker_open(job->jobs->pool->loop, 1, &job->thread, failure);
    if (error != PPN_OK)
        return error;
    error = os_worker_submit(job->thread, work, done, job);
    PPN_ASSERT(error == PPN_OK);
    return error;
}

void node_transfer_job_join(struct node_transfer_job *job)
{
    struct os_worker *thread = job->thread;
    job->thread = NULL;
    job->stop = true;
    os_worker_close(thread);
}
