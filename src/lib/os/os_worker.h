// SPDX-License-Identifier: ISC
#pragma once

/* A few threads for work that would block the loop: hashing, fsync, name lookup, big copies. */

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/os/os_loop.h"

enum {
    OS_WORKER_THREADS_MAX = 4,
    /* Work must wait for a stalled disk instead of failing. So this is several times what all the
     * VMs, replicas and tasks of a machine can submit together, at a few jobs each. */
    OS_WORKER_JOBS_MAX = 16384
};

struct os_worker;

/* threads: 1..OS_WORKER_THREADS_MAX; the daemon uses 2. */
enum ppn_error os_worker_open(struct os_loop *loop, uint32_t threads, struct os_worker **worker,
                              struct ppn_failure *failure) PPN_CHECK;

/* Waits for the running jobs; a long job should check os_worker_stopping. Then it calls `done` for
 * every job, with cancelled = true if the job had not started. */
void os_worker_close(struct os_worker *worker);

/* Runs in a worker thread. It must not use the loop. */
typedef void os_work_fn(void *context);
/* Runs in the loop. cancelled: the work never ran. */
typedef void os_work_done_fn(void *context, bool cancelled);

/* PPN_ERROR_BUSY when OS_WORKER_JOBS_MAX jobs are waiting, running or not yet reported. It
 * may also return CLOSED or NO_MEMORY. */
enum ppn_error os_worker_submit(struct os_worker *worker, os_work_fn *work, os_work_done_fn *done,
                                void *context) PPN_CHECK;
/* Any thread may call it. */
bool os_worker_stopping(struct os_worker *worker);

/* A thread outside any pool, with all signals blocked, because only the loop's thread handles them.
 * thread NULL: nobody joins it. */
bool os_thread_start(pthread_t *thread, size_t stack_bytes, void *(*fn)(void *), void *context);
