// SPDX-License-Identifier: ISC
/* The part of a pull that runs in the event loop. Its thread is in receive.c. */

#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/log.h"
#include "node/transfer/jobs.h"
#include "node/transfer/receive.h"
#include "node/transfer/transfer.h"

enum { PROGRESS_MS = 250 };

struct node_pull {
    struct node_transfer_job job;
    void *context;
    void (*progress)(void *context, const struct node_pull_progress *progress);
    void (*done)(void *context, const struct ppn_failure *failure);
    struct node_pull_progress reported;
    struct os_timer timer;
    struct node_receive receive;
};

static void report_progress(struct node_pull *pull)
{
    const struct node_receive *receive = &pull->receive;
    const struct node_pull_progress reported = pull->reported;
    struct node_pull_progress now = {receive->done_bytes, receive->total_bytes, receive->data_bytes,
                                     receive->received_bytes, receive->waiting};
    pull->reported = now;
    if (now.waiting && !reported.waiting && now.total_bytes > 0)
        ppn_log(PPN_LOG_INFO, "transfer-waits", "file=\"%s\" done=%llu", receive->path,
                (unsigned long long)now.done_bytes);
    if (pull->progress != NULL &&
        (now.done_bytes != reported.done_bytes || now.total_bytes != reported.total_bytes ||
         now.waiting != reported.waiting))
        pull->progress(pull->context, &now);
}

static void on_timer(void *context)
{
    struct node_pull *pull = context;
    os_timer_after(&pull->timer, ppn_ms(PROGRESS_MS));
    report_progress(pull);
}

static void work(void *context)
{
    struct node_pull *pull = context;
    node_receive_run(&pull->receive);
}

static void release(struct node_pull *pull)
{
    node_transfer_job_remove(&pull->job);
    sodium_memzero(&pull->receive.dialler, sizeof(pull->receive.dialler));
    free(pull);
}

static void on_done(void *context, bool cancelled)
{
    struct node_pull *pull = context;
    const struct node_receive *receive = &pull->receive;
    const struct ppn_failure *failure = &receive->failure;
    PPN_ASSERT(!cancelled || pull->done == NULL);
    node_transfer_job_join(&pull->job);
    os_timer_stop(&pull->timer);
    ppn_log(PPN_LOG_INFO, "transfer-ended", "file=\"%s\" size=%llu received=%llu result=\"%s\"",
            receive->path, (unsigned long long)receive->total_bytes,
            (unsigned long long)receive->received_bytes,
            failure->code == PPN_OK ? "whole" : failure->text);
    if (failure->code == PPN_OK)
        report_progress(pull);
    if (pull->done != NULL)
        pull->done(pull->context, failure->code == PPN_OK ? NULL : failure);
    release(pull);
}

void node_pull_cancel(struct node_pull *pull)
{
    pull->job.stop = true;
}

void node_pull_forget(struct node_pull *pull)
{
    if (pull == NULL)
        return;
    pull->progress = NULL;
    pull->done = NULL;
    node_pull_cancel(pull);
}

static void drop(struct node_transfer_job *job, const struct ppn_node_id *peer)
{
    struct node_receive *receive = &((struct node_pull *)job)->receive;
    for (uint32_t i = 0; i < receive->source_count; i++) {
        if (peer == NULL || ppn_node_id_equal(&receive->sources[i].id, peer))
            receive->revoked |= 1U << i;
    }
}

static void close_pull(struct node_transfer_job *job)
{
    node_pull_forget((struct node_pull *)job);
    node_transfer_job_join(job);
}

static const struct node_transfer_kind kind = {.drop = drop, .close = close_pull};

static enum ppn_error prepare(struct node_receive *receive, const struct node_pool *pool,
                              const struct node_pull_config *config, struct ppn_failure *failure)
{
    enum ppn_error error = PPN_OK;
    PPN_ASSERT(config->other_count < NODE_PULL_SOURCES_MAX);
    for (uint32_t i = 0; i <= config->other_count; i++) {
        error = node_dial_target(pool, i == 0 ? &config->from : &config->others[i - 1],
                                 &receive->sources[receive->source_count], failure);
        receive->source_count += error == PPN_OK;
    }
    if (receive->source_count == 0)
        return error;
    if (strlen(config->path) >= sizeof(receive->path))
        return ppn_fail(failure, PPN_ERROR_TOO_BIG, "the path %.100s... is too long", config->path);
    (void)ppn_text_copy(receive->path, sizeof(receive->path), config->path);
    (void)ppn_text_copy(receive->node, sizeof(receive->node), pool->name);
    node_dialler_init(&receive->dialler, pool);
    receive->key = config->key;
    receive->sha256 = config->sha256;
    receive->size_bytes = config->size_bytes;
    receive->part.file.use = config->use;
    receive->max_bytes = config->max_bytes;
    receive->timeout = config->timeout.ns > 0 ? config->timeout : ppn_seconds(NODE_PULL_TIMEOUT_S);
    receive->waiting = true;
    return PPN_OK;
}

enum ppn_error node_pull_start(struct node_transfers *transfers,
                               const struct node_pull_config *config, struct node_pull **out,
                               struct ppn_failure *failure)
{
    struct node_transfer_jobs *jobs = node_transfer_jobs(transfers);
    struct node_pull *pull = calloc(1, sizeof(*pull));
    *out = NULL;
    if (pull == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    pull->job.kind = &kind;
    pull->context = config->context;
    pull->progress = config->progress;
    pull->done = config->done;
    pull->receive.stop = &pull->job.stop;
    node_transfer_job_add(jobs, &pull->job);
    enum ppn_error error = prepare(&pull->receive, jobs->pool, config, failure);
    if (error == PPN_OK)
        error = node_transfer_job_run(&pull->job, work, on_done, failure);
    if (error != PPN_OK) {
        release(pull);
        return error;
    }
    os_timer_init(&pull->timer, jobs->pool->loop, on_timer, pull);
    os_timer_after(&pull->timer, ppn_ms(PROGRESS_MS));
    *out = pull;
    return PPN_OK;
}
