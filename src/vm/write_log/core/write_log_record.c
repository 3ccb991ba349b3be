// SPDX-License-Identifier: ISC
#include "vm/write_log/core/write_log_record.h"

size_t write_log_record_size(const struct write_log_record *record)
{
    return WRITE_LOG_HEADER + (record->kind == WRITE_LOG_ZERO ? 0 : (size_t)record->bytes);
}

uint64_t write_log_record_end(const struct write_log_record *record)
{
    return record->position + (record->bytes > 0 ? write_log_record_size(record) : 0);
}

void write_log_record_encode(const struct write_log_record *record,
                             uint8_t header[static WRITE_LOG_HEADER])
{
    struct ppn_writer writer = ppn_writer(header, WRITE_LOG_HEADER);
    ppn_write_u32(&writer, record->kind);
    ppn_write_u32(&writer, record->timeout_ms);
    ppn_write_u64(&writer, record->position);
    ppn_write_u64(&writer, record->offset);
    ppn_write_u64(&writer, record->bytes);
    ppn_write_u64(&writer, (uint64_t)record->unix_ms);
    ppn_write_u64(&writer, record->trimmed);
}

bool write_log_record_decode(const uint8_t header[static WRITE_LOG_HEADER],
                             struct write_log_record *record)
{
    static const struct {
        uint64_t least, most;
    } sizes[] = {[WRITE_LOG_WRITE] = {1, WRITE_LOG_DATA_MAX},
                 [WRITE_LOG_ZERO] = {1, INT64_MAX},
                 [WRITE_LOG_CHECKPOINT] = {WRITE_LOG_POINT_SIZE, WRITE_LOG_POINT_SIZE},
                 [WRITE_LOG_HEARTBEAT] = {0, 0},
                 [WRITE_LOG_PROBE] = {0, WRITE_LOG_DATA_MAX}};
    uint32_t kind = ppn_read_u32(header);
    if (kind < WRITE_LOG_WRITE || kind > WRITE_LOG_PROBE)
        return false;
    *record = (struct write_log_record){.kind = (enum write_log_kind)kind,
                                        .timeout_ms = ppn_read_u32(header + 4),
                                        .position = ppn_read_u64(header + 8),
                                        .offset = ppn_read_u64(header + 16),
                                        .bytes = ppn_read_u64(header + 24),
                                        .unix_ms = (int64_t)ppn_read_u64(header + 32),
                                        .trimmed = ppn_read_u64(header + 40)};
    return record->bytes >= sizes[kind].least && record->bytes <= sizes[kind].most &&
           record->offset <= (kind == WRITE_LOG_CHECKPOINT ? record->position : INT64_MAX) &&
           record->position <= INT64_MAX && record->trimmed <= record->position &&
           record->unix_ms >= 0;
}

void write_log_ack_encode(const struct write_log_ack *ack, uint8_t bytes[static WRITE_LOG_ACK])
{
    struct ppn_writer writer = ppn_writer(bytes, WRITE_LOG_ACK);
    ppn_write_u64(&writer, ack->position);
    ppn_write_u64(&writer, (uint64_t)ack->unix_ms);
    ppn_write_u32(&writer, ack->ended);
    ppn_write_u32(&writer, ack->end);
}

bool write_log_ack_decode(const uint8_t bytes[static WRITE_LOG_ACK], struct write_log_ack *ack)
{
    uint32_t ended = ppn_read_u32(bytes + 16), end = ppn_read_u32(bytes + 20);
    /* A later release may know more reasons. */
    *ack = (struct write_log_ack){.position = ppn_read_u64(bytes),
                                  .unix_ms = (int64_t)ppn_read_u64(bytes + 8),
                                  .ended = ended != 0,
                                  .end = end < WRITE_LOG_FAILED ? end : WRITE_LOG_FAILED};
    return ended <= 1 && ack->unix_ms >= 0;
}
