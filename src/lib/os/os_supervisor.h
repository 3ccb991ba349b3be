// SPDX-License-Identifier: ISC
#pragma once

/* Keeps a child process running. When the child ends, it is restarted after a delay. The delay
 * grows each time, unless the child ran for a while. An optional socket pair connects the child to
 * its owner; the child ends when that closes. */

#include <stdbool.h>
#include <stddef.h>

#include "lib/base/retry.h"
#include "lib/base/slice.h"
#include "lib/os/os_child.h"
#include "lib/os/os_loop.h"
#include "lib/os/os_stream.h"

struct os_supervisor_config {
    void *context;
    struct ppn_duration first, most; /* the first and the longest restart delay */
    /* Called when the child should start. It must call os_supervisor_run. */
    void (*start)(void *context);
    /* The child ended or could not be started; `start` follows after `wait`. This callback may stop
     * and free the supervisor. */
    void (*ended)(void *context, const char *cause, struct ppn_duration wait);
    int control_fd;   /* the child's descriptor of the socket pair; 0: no socket pair */
    size_t write_max; /* as in os_stream_config */
    /* Like on_read and on_drain of os_stream_handler. Each may be NULL. */
    size_t (*read)(void *context, struct ppn_slice bytes);
    void (*drain)(void *context);
};

/* Embedded in its owner, who may read `child` and `stream`. Both are NULL while the child does not
 * run. `stream` is also NULL if the child closed its socket or has none. */
struct os_supervisor {
    struct os_loop *loop;
    struct os_supervisor_config config;
    struct os_child *child;
    struct os_stream *stream;
    struct os_timer timer;
    struct ppn_instant since;
    struct ppn_restarts restarts;
};

void os_supervisor_init(struct os_supervisor *supervisor, struct os_loop *loop,
                        const struct os_supervisor_config *config);
/* Starts the child. Its captured output gives the cause for `ended`. False: it could not be
 * started, and `ended` was called. */
bool os_supervisor_run(struct os_supervisor *supervisor, const struct os_child_config *child);
/* Kills a child that misbehaves. `ended` gets this cause, and the usual restart follows. */
void os_supervisor_restart(struct os_supervisor *supervisor, const char *cause);
/* Ends the child without a restart. No callback follows. */
void os_supervisor_stop(struct os_supervisor *supervisor);
/* Whether the child runs or waits for its restart. */
bool os_supervisor_active(const struct os_supervisor *supervisor);
