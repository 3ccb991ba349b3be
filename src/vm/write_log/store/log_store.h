// SPDX-License-Identifier: ISC
#pragma once

/* The jobs of the confined program ppn-log-store, and how the daemon asks for them (vm_helper.h). */

#include "lib/base/slice.h"
#include "lib/base/time.h"
#include "lib/os/os_space.h"
#include "vm/write_log/core/write_log.h"

enum { LOG_STORE_PROTOCOL = 2, LOG_STORE_LAYERS_MAX = 2 };
enum log_store_job { LOG_STORE_PROBE, LOG_STORE_RECEIVE, LOG_STORE_SCAN, LOG_STORE_REPLAY };

enum {
    LOG_STORE_FD_TUNNEL = 3,
    LOG_STORE_FD_LOG,
    LOG_STORE_FD_OUTPUT, /* an empty file, for the data of the probe or for the increment */
    LOG_STORE_FD_FIRST_LAYER
};

struct log_store_request {
    uint32_t protocol, job;
    uint32_t timeout_ms; /* the timeout of a probe */
    uint32_t layer_count, formats[LOG_STORE_LAYERS_MAX];
    uint64_t log;            /* the id of the log to receive */
    struct os_space_use use; /* the purpose of that log's disk space */
    uint64_t disk_bytes;     /* this and `point` describe the replica */
    uint8_t point[WRITE_LOG_POINT_SIZE];
};

struct log_store_answer {
    uint64_t error; /* an errno */
    struct write_log_cost cost;
    uint64_t log; /* 0 unless the log continues from the point, and is undamaged */
    int64_t unix_ms;
    uint64_t obsolete; /* nothing in the file continues from the point */
    /* the writes in the increment; 0 if there is no increment */
    uint64_t writes;
    uint8_t point[WRITE_LOG_POINT_SIZE]; /* the replica's point after that increment */
};

/* ---- inside the program; these block, and return 0 or an errno ---- */

int log_store_probe(uint32_t timeout_ms, struct write_log_cost *cost);
int log_store_receive(uint64_t log, struct os_space_use use);
/* Scans the log, and for a replay also writes the increment. */
int log_store_read(const struct log_store_request *request, struct log_store_answer *answer);

/* These two use the tunnel. They fail with ETIMEDOUT, or with EPIPE when it is closed. */
int log_store_send(struct ppn_slice bytes, struct ppn_instant deadline);
/* Appends what has arrived, and waits for at least one byte. */
int log_store_fetch(struct ppn_writer *buffer, struct ppn_instant deadline);
