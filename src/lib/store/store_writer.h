// SPDX-License-Identifier: ISC
#pragma once

/* The writer thread. It commits all waiting batches with one sync. If there is not enough space, it
 * tries each batch alone, so that a large batch does not make small ones fail. On a full disk,
 * durable batches use the reserve (store_reserve.h). */

#include "lib/os/os_loop.h"
#include "lib/store/store_env.h"

/* One batch for the writer. Durable jobs are reported in the order of submission. Failed view jobs
 * are only counted. */
struct store_job {
    struct store_job *next;
    struct store_batch batch;
    bool view;
    bool rebuilds; /* see store_erase.h; its batch is empty */
    /* if set at submission, the job is refused: its batch is empty, and it is only reported */
    enum ppn_error error;
    bool finished; /* under the writer's lock */
    bool waited;   /* store_writer_wait owns it; it is never reported */
    store_done_fn *done;
    void *context;
};

struct store_writer;

/* `report` is called in the loop's thread for each finished job. The caller then owns the job
 * again. */
typedef void store_report_fn(void *context, struct store_job *job);

struct store_writer_config {
    struct os_loop *loop;
    struct store_env *durable, *view;
    const char *directory; /* its free space shows whether the disk is full or broken */
    store_report_fn *report;
    void *context;
};

enum ppn_error store_writer_open(const struct store_writer_config *config,
                                 struct store_writer **writer,
                                 struct ppn_failure *failure) PPN_CHECK;
/* Commits the waiting jobs, reports all remaining jobs, and frees the writer. */
void store_writer_close(struct store_writer *writer);

void store_writer_submit(struct store_writer *writer, struct store_job *job);
/* Returns when the job is finished; it is not reported. */
void store_writer_wait(struct store_writer *writer, struct store_job *job);

struct store_writer_stats {
    uint64_t queued_bytes, syncs;
};
struct store_writer_stats store_writer_stats(struct store_writer *writer);
