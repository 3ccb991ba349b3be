// SPDX-License-Identifier: ISC
#pragma once

/* A write log has every write to a VM's disk since the point of its replica. This header defines
 * the messages between the daemon and the log sender (ppn-log-send), which this folder simply calls
 * the sender. The target is the replica's machine. vm/replica/core/replica_sync.h has the full
 * protocol.
 *
 *   guest -> [inner qcow2 -> LUKS ->] blklogwrites -> disk.qcow2
 *                                       '- NBD -> sender -> tunnel -> receiver -> the target's file
 *
 * A log has a random id, and lives as long as its tunnel. A position counts its bytes from 0, and
 * always lies between two records. The sender outlives the daemon, also across an upgrade, so the
 * two structs below only ever grow at their ends. */

#include <stdint.h>

enum {
    WRITE_LOG_POINT_SIZE = 16,
    WRITE_LOG_TIMEOUT_MS = 1200, /* the default, which leaves 0.8 s to notify a voter */
    WRITE_LOG_HEARTBEAT_MS = 250,
    WRITE_LOG_WINDOW = 4 * 1024 * 1024 /* writes wait while this much is not acknowledged */
};

/* Why a log has ended. The values are sent, and must not change. */
enum write_log_end : uint32_t {
    WRITE_LOG_ORDERED, /* the daemon ended it, or there has never been a log */
    WRITE_LOG_SILENT,  /* the receiver acknowledged nothing within the timeout */
    WRITE_LOG_SLOW,    /* the receiver answers, but flushes wait too long or too often */
    WRITE_LOG_CLOSED,  /* the tunnel broke */
    WRITE_LOG_FULL,    /* the log has reached its limit */
    WRITE_LOG_NO_SPACE,
    WRITE_LOG_FAILED /* an I/O error, or somebody broke a protocol */
};

/* The record that ties a log to a point. The disk at `point` has all writes before the position
 * `from`, and none after this record. */
struct write_log_checkpoint {
    uint8_t point[WRITE_LOG_POINT_SIZE];
    uint64_t from;
};

/* The complete state that the daemon requests. Orders arrive in sequence, and each replaces the
 * previous one. */
struct write_log_order {
    uint64_t serial; /* rises with each order of one daemon */
    /* a new id ends the current log; unless it is 0, it also begins a new one */
    uint64_t log;
    uint64_t checkpoints; /* when this rises, the sender appends `checkpoint`; 0 in a new log */
    struct write_log_checkpoint checkpoint;
    uint64_t trimmed; /* the target no longer needs the records before this position */
    uint32_t timeout_ms;
    uint32_t leased; /* 1 if a lease may name the log; flushes then still wait after it ends */
};

/* Sent when a daemon connects, after each order, when `live` or `checkpoints` change, and with each
 * heartbeat. */
struct write_log_status {
    uint64_t serial;        /* the serial of the last order on this connection, or 0 */
    uint64_t log;           /* as in the last order */
    uint64_t checkpoints;   /* how many checkpoints are on the target's disk */
    uint64_t position;      /* the end of the log */
    uint32_t live;          /* 1 if the target has confirmed every flush since the log began */
    enum write_log_end end; /* if the log is not live */
};

/* What a probe has measured between two machines. The times are medians. */
struct write_log_cost {
    uint32_t round_trip_us;
    uint32_t flush_us;    /* time until 4 KiB are on the target's disk, including the round trip */
    uint64_t bytes_per_s; /* the speed of large writes to that disk */
};
