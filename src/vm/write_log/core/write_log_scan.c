// SPDX-License-Identifier: ISC
#include "vm/write_log/core/write_log_scan.h"

#include <string.h>

#include "lib/base/hash.h"

/* This half of a point lets a scan recognize that the log was replayed up to `end`. It cannot
 * depend on the old point, because the replay overwrites that. */
static uint64_t first_half(uint64_t log, uint64_t end)
{
    return ppn_hash64((struct ppn_hash_key){log, end}, ppn_slice("", 0));
}

void write_log_scan_point(const struct write_log_scan *scan,
                          uint8_t point[static WRITE_LOG_POINT_SIZE])
{
    uint64_t second_half = ppn_hash64((struct ppn_hash_key){scan->log, scan->end},
                                      ppn_slice(scan->point, sizeof(scan->point)));
    struct ppn_writer writer = ppn_writer(point, WRITE_LOG_POINT_SIZE);
    ppn_write_u64(&writer, first_half(scan->log, scan->end));
    ppn_write_u64(&writer, second_half);
}

void write_log_scan_add(struct write_log_scan *scan, const struct write_log_record *record,
                        const uint8_t *data)
{
    bool writes = record->kind == WRITE_LOG_WRITE || record->kind == WRITE_LOG_ZERO;
    bool fits = !writes || record->offset + record->bytes <= scan->disk_bytes;
    if (record->position != scan->next || !fits) {
        scan->damaged = scan->found;
        scan->unbroken_from = fits ? record->position : write_log_record_end(record);
    }
    scan->next = write_log_record_end(record);

    bool replayed = ppn_read_u64(scan->point) == first_half(scan->log, scan->next);
    bool continues = record->kind == WRITE_LOG_CHECKPOINT &&
                     record->offset >= scan->unbroken_from &&
                     memcmp(data, scan->point, sizeof(scan->point)) == 0;
    if (replayed || continues) {
        scan->found = true;
        scan->damaged = false;
        scan->from = replayed ? scan->next : record->offset;
    }
    if (scan->found && !scan->damaged) {
        scan->end = scan->next;
        scan->unix_ms = record->unix_ms;
    }
}
