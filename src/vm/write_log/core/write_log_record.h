// SPDX-License-Identifier: ISC
#pragma once

/* The messages in the tunnel of a write log: records to the target, and acknowledgements back
 * (docs/internals/sync.md). The tunnel protects them, so only the target's file has checksums.
 * Pure. */

#include "lib/base/slice.h"
#include "vm/write_log/core/write_log.h"

enum {
    WRITE_LOG_HEADER = 48,
    WRITE_LOG_DATA_MAX = 256 * 1024,
    WRITE_LOG_RECORD_MAX = WRITE_LOG_HEADER + WRITE_LOG_DATA_MAX,
    WRITE_LOG_ACK = 24
};

/* The values are sent and stored, and must not change. */
enum write_log_kind {
    WRITE_LOG_WRITE = 1,  /* `bytes` of data, at least one, for `offset` */
    WRITE_LOG_ZERO,       /* `bytes` of zeros for `offset`; no data follows */
    WRITE_LOG_CHECKPOINT, /* the data is the point, and `offset` is its `from` */
    WRITE_LOG_HEARTBEAT,  /* `bytes` is 0 */
    WRITE_LOG_PROBE       /* comes before the log, has its own positions, and may have no data */
};

struct write_log_record {
    enum write_log_kind kind;
    uint32_t timeout_ms; /* the sender's timeout */
    uint64_t position;   /* where the record begins */
    uint64_t offset, bytes;
    /* The time in the last acknowledgement before this record was added to the log, or 0. So each
     * write that the guest saw completed by that time comes before `position`. */
    int64_t unix_ms;
    uint64_t trimmed; /* at most `position` */
};

/* An acknowledgement answers one or more complete records, including heartbeats. */
struct write_log_ack {
    uint64_t position; /* everything before this position is synced */
    int64_t unix_ms;   /* the target's clock */
    bool ended;        /* this is the last acknowledgement; `end` says why */
    enum write_log_end end;
};

/* Returns the size of the header and the data that follows it. */
size_t write_log_record_size(const struct write_log_record *record);
/* Returns the next record's position. A record whose `bytes` is 0 takes no space in the log. */
uint64_t write_log_record_end(const struct write_log_record *record);

void write_log_record_encode(const struct write_log_record *record,
                             uint8_t header[static WRITE_LOG_HEADER]);
bool write_log_record_decode(const uint8_t header[static WRITE_LOG_HEADER],
                             struct write_log_record *record) PPN_CHECK;
void write_log_ack_encode(const struct write_log_ack *ack, uint8_t bytes[static WRITE_LOG_ACK]);
bool write_log_ack_decode(const uint8_t bytes[static WRITE_LOG_ACK],
                          struct write_log_ack *ack) PPN_CHECK;
