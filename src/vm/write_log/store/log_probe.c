// SPDX-License-Identifier: ISC
/* The source's end of a probe (vm_write_log_probe.h). */

#include <errno.h>
#include <sys/socket.h>

#include "lib/base/number.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_random.h"
#include "vm/write_log/core/write_log_record.h"
#include "vm/write_log/store/log_store.h"

enum { SAMPLES_MIN = 3, SAMPLES_MAX = 15, SAMPLING_MS = 200, FLUSHED_BYTES = 4096 };
enum { BULK_MS = 500, BULK_BYTES = 24 * 1024 * 1024, FIRST_WINDOW = 32 * 1024 };
enum { PATIENT_TIMEOUTS = 3, SPIN_UP_S = 15, NS_PER_US = 1000, US_PER_S = 1000 * 1000 };

struct probe {
    uint32_t timeout_ms;
    uint64_t sent, synced; /* positions */
    struct ppn_instant deadline;
    uint8_t record[WRITE_LOG_RECORD_MAX];
};

static uint64_t us_since(struct ppn_instant start)
{
    return ((uint64_t)ppn_between(start, os_clock_monotonic()).ns / NS_PER_US) + 1;
}

static struct ppn_instant in_ms(int64_t ms)
{
    return ppn_after(os_clock_monotonic(), ppn_ms(ms));
}

static int send_record(struct probe *probe, uint64_t bytes)
{
    struct write_log_record record = {.kind = WRITE_LOG_PROBE,
                                      .timeout_ms = probe->timeout_ms,
                                      .position = probe->sent,
                                      .bytes = bytes,
                                      .trimmed = probe->sent};
    write_log_record_encode(&record, probe->record);
    probe->sent = write_log_record_end(&record);
    return log_store_send(ppn_slice(probe->record, write_log_record_size(&record)),
                          probe->deadline);
}

static int await_ack(struct probe *probe)
{
    uint8_t bytes[WRITE_LOG_ACK];
    struct ppn_writer input = ppn_writer(bytes, sizeof(bytes));
    struct write_log_ack ack;
    while (input.size < sizeof(bytes)) {
        int error = log_store_fetch(&input, probe->deadline);
        if (error)
            return error;
    }
    if (!write_log_ack_decode(bytes, &ack))
        return EPROTO;
    if (ack.ended)
        return ack.end == WRITE_LOG_NO_SPACE || ack.end == WRITE_LOG_FULL ? ENOSPC : EIO;
    if (ack.position > probe->sent || (ack.position <= probe->synced && ack.position < probe->sent))
        return EPROTO;
    probe->synced = ack.position;
    return 0;
}

static int exchange(struct probe *probe, uint64_t bytes, int64_t extra_ms)
{
    probe->deadline = in_ms(((int64_t)probe->timeout_ms * PATIENT_TIMEOUTS) + extra_ms);
    int error = send_record(probe, bytes);
    return error ? error : await_ack(probe);
}

static int measure_time(struct probe *probe, uint64_t bytes, uint32_t *median_us)
{
    uint32_t sorted[SAMPLES_MAX], count = 0;
    struct ppn_instant end = in_ms(SAMPLING_MS);
    while (count < SAMPLES_MIN || (count < SAMPLES_MAX && !ppn_due(end, os_clock_monotonic()))) {
        struct ppn_instant start = os_clock_monotonic();
        int error = exchange(probe, bytes, 0);
        if (error)
            return error;
        uint32_t us = (uint32_t)ppn_min(us_since(start), UINT32_MAX), at = count++;
        for (; at > 0 && sorted[at - 1] > us; at--)
            sorted[at] = sorted[at - 1];
        sorted[at] = us;
    }
    *median_us = sorted[count / 2];
    return 0;
}

/* The window grows by what has arrived, so the rest takes no longer than the time so far, however
 * slow the link is. */
static int measure_speed(struct probe *probe, uint64_t *bytes_per_s)
{
    struct ppn_instant start = os_clock_monotonic(), end = in_ms(BULK_MS);
    uint64_t first = probe->synced;
    int error = 0;
    probe->deadline = in_ms((int64_t)probe->timeout_ms * PATIENT_TIMEOUTS);
    for (bool more = true; !error && (more || probe->synced < probe->sent);) {
        uint64_t window = ppn_min(FIRST_WINDOW + probe->synced - first, WRITE_LOG_WINDOW);
        if (more && probe->sent - probe->synced < window)
            error = send_record(probe, ppn_min(window / 2, WRITE_LOG_DATA_MAX));
        else
            error = await_ack(probe);
        more = probe->sent < BULK_BYTES && !ppn_due(end, os_clock_monotonic());
    }
    *bytes_per_s = (probe->synced - first) * US_PER_S / us_since(start);
    if (error == ETIMEDOUT)
        (void)shutdown(LOG_STORE_FD_TUNNEL, SHUT_RDWR);
    return error == ETIMEDOUT ? 0 : error;
}

int log_store_probe(uint32_t timeout_ms, struct write_log_cost *cost)
{
    static struct probe probe;
    probe.timeout_ms = timeout_ms;
    os_random_bytes(probe.record, sizeof(probe.record)); /* a file system may compress zeros */
    /* The first answer waits for the receiver to start, and perhaps for its disk to wake. */
    int error = exchange(&probe, 0, ppn_to_ms(ppn_seconds(SPIN_UP_S)));
    if (!error)
        error = measure_time(&probe, 0, &cost->round_trip_us);
    if (!error)
        error = measure_time(&probe, FLUSHED_BYTES, &cost->flush_us);
    return error ? error : measure_speed(&probe, &cost->bytes_per_s);
}
