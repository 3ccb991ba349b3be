// SPDX-License-Identifier: ISC
/* The receiver stores and acknowledges records. A probe's records go through the same code into
 * another file, so that the probe measures the real cost of a log. */

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/number.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_random.h"
#include "vm/write_log/store/log_file.h"
#include "vm/write_log/store/log_store.h"

enum {
    SILENT_TIMEOUTS = 4,
    SILENCE_MIN_MS = 5000,
    SILENCE_MAX_MS = 3600 * 1000,
    FIRST_RECORD_MS = 600 * 1000, /* the longest `sync-timeout` */
    MARK_APART_MS = 1000,
    LINGER_MS = 1000
};

struct receiver {
    uint64_t log;
    struct os_space_use use;
    struct log_file file; /* its fd is 0 until the first record */
    struct ppn_writer input;
    int64_t told_unix_ms; /* the highest time in an acknowledgement */
    struct ppn_instant deadline, mark_apart_at;
};

static int acknowledge(struct receiver *receiver, struct write_log_ack ack)
{
    uint8_t bytes[WRITE_LOG_ACK];
    ack.position = receiver->file.mark.position;
    ack.unix_ms = os_clock_wall().unix_ms;
    if (ack.unix_ms > receiver->told_unix_ms)
        receiver->told_unix_ms = ack.unix_ms;
    write_log_ack_encode(&ack, bytes);
    return log_store_send(ppn_slice(bytes, sizeof(bytes)), receiver->deadline);
}

/* Checks that a record may come now, and begins its file if it is the first. */
static int admit(struct receiver *receiver, const struct write_log_record *record,
                 uint64_t position, bool begins_batch)
{
    int fd = record->kind == WRITE_LOG_PROBE ? LOG_STORE_FD_OUTPUT : LOG_STORE_FD_LOG;
    if (record->unix_ms > receiver->told_unix_ms)
        return EPROTO;
    if (fd == receiver->file.fd)
        return record->position == position ? 0 : EPROTO;
    if (receiver->file.fd == LOG_STORE_FD_LOG || record->position > 0 || !begins_batch)
        return EPROTO;
    if (fd == LOG_STORE_FD_LOG)
        close(LOG_STORE_FD_OUTPUT);

    int error = log_file_begin(&receiver->file, fd, receiver->log,
                               (struct ppn_hash_key){os_random_u64(), os_random_u64()});
    receiver->file.use = receiver->use;
    return error;
}

static int answer_batch(struct receiver *receiver, const struct write_log_record *last)
{
    struct ppn_instant now = os_clock_monotonic();
    uint64_t least_ms = last->kind == WRITE_LOG_PROBE ? FIRST_RECORD_MS : SILENCE_MIN_MS;
    uint64_t ms = ppn_min((uint64_t)last->timeout_ms * SILENT_TIMEOUTS, SILENCE_MAX_MS);
    receiver->deadline = ppn_after(now, ppn_ms((int64_t)(ms > least_ms ? ms : least_ms)));
    int error = log_file_mark(&receiver->file, false);
    if (!error && ppn_due(receiver->mark_apart_at, now)) {
        receiver->mark_apart_at = ppn_after(now, ppn_ms(MARK_APART_MS));
        error = log_file_mark(&receiver->file, true);
    }
    return error ? error : acknowledge(receiver, (struct write_log_ack){0});
}

/* Stores all whole records of the input with one sync. */
static int take_batch(struct receiver *receiver)
{
    struct ppn_writer *input = &receiver->input;
    struct write_log_record record, last = receiver->file.mark;
    size_t size = 0;
    uint32_t count = 0;
    for (; size + WRITE_LOG_HEADER <= input->size; count++) {
        if (!write_log_record_decode(input->data + size, &record))
            return EPROTO;
        if (size + write_log_record_size(&record) > input->size)
            break;
        int error = admit(receiver, &record, write_log_record_end(&last), count == 0);
        if (error)
            return error;
        size += write_log_record_size(&record);
        last = record;
    }
    if (count == 0)
        return 0;
    int error = log_file_append(&receiver->file, ppn_slice(input->data, size), count, &last);
    input->size -= size;
    memmove(input->data, input->data + size, input->size);
    return error ? error : answer_batch(receiver, &last);
}

/* Closing a socket with unread data resets it, and the reason for the end could be lost. So this
 * keeps reading. */
static void tell_end(struct receiver *receiver, int error)
{
    struct write_log_ack ack = {.ended = true, .end = WRITE_LOG_FAILED};
    if (error == EFBIG)
        ack.end = WRITE_LOG_FULL;
    else if (error == ENOSPC || error == EDQUOT)
        ack.end = WRITE_LOG_NO_SPACE;
    receiver->deadline = ppn_after(os_clock_monotonic(), ppn_ms(LINGER_MS));
    error = acknowledge(receiver, ack);
    (void)shutdown(LOG_STORE_FD_TUNNEL, SHUT_WR);
    while (!error && !ppn_due(receiver->deadline, os_clock_monotonic())) {
        receiver->input.size = 0;
        error = log_store_fetch(&receiver->input, receiver->deadline);
    }
}

int log_store_receive(uint64_t log, struct os_space_use use)
{
    static uint8_t input[LOG_FILE_BATCH_MAX];
    struct receiver receiver = {.log = log,
                                .use = use,
                                .input.data = input,
                                .deadline =
                                    ppn_after(os_clock_monotonic(), ppn_ms(FIRST_RECORD_MS))};
    int error = 0;
    while (!error) {
        receiver.input.capacity = log_file_free_bytes(&receiver.file);
        error = log_store_fetch(&receiver.input, receiver.deadline);
        if (!error)
            error = take_batch(&receiver);
    }
    if (error != EPIPE && error != ETIMEDOUT)
        tell_end(&receiver, error);
    if (receiver.file.fd == LOG_STORE_FD_LOG)
        (void)!log_file_mark(&receiver.file, true); /* the scan that follows syncs the mark */
    return error == EPIPE ? 0 : error;
}
