// SPDX-License-Identifier: ISC
#include "fuzz.h"
#include "lib/base/assert.h"
#include "vm/write_log/core/write_log_record.h"
#include "vm/write_log/core/write_log_sender.h"
#include "vm/write_log/send/log_send_nbd.h"

static void check_record(const struct log_nbd_message *message)
{
    uint8_t header[WRITE_LOG_HEADER];
    struct write_log_record record = {.kind = message->data ? WRITE_LOG_WRITE : WRITE_LOG_ZERO,
                                      .offset = message->offset,
                                      .bytes = message->size};
    write_log_record_encode(&record, header);
    PPN_ASSERT(write_log_record_decode(header, &record));
}

/* Each write is inside its message, and produces a record that the target accepts. */
static void from_qemu(struct ppn_slice input)
{
    static struct log_nbd nbd;
    uint8_t replies[128];
    struct ppn_writer out = ppn_writer(replies, sizeof(replies));
    log_nbd_greet(&nbd, &out);
    for (;; out.size = 0) {
        struct log_nbd_message message = log_nbd_parse(&nbd, input, &out);
        PPN_ASSERT(!out.overflow && message.consumed <= input.size);
        PPN_ASSERT(message.kind != LOG_NBD_INCOMPLETE || input.size < LOG_NBD_MESSAGE_MAX);
        if (message.consumed == 0)
            return;
        input = ppn_slice(input.data + message.consumed, input.size - message.consumed);
        PPN_ASSERT(message.kind != LOG_NBD_WRITE || message.data + message.size == input.data);
        if (message.kind == LOG_NBD_WRITE || message.kind == LOG_NBD_ZERO) {
            PPN_ASSERT(nbd.phase == LOG_NBD_ENTRIES);
            check_record(&message);
        }
    }
}

/* Under a lease, only the position behind its write releases a flush. */
static void from_target(struct ppn_slice input)
{
    enum { WRITTEN = 4144 };
    struct write_log_sender sender = {0};
    struct write_log_order order = {.log = 1, .leased = 1, .timeout_ms = WRITE_LOG_TIMEOUT_MS};
    struct write_log_ack ack;
    PPN_ASSERT(write_log_sender_order(&sender, &order, 0));
    write_log_sender_appended(&sender, WRITE_LOG_APPENDED_WRITE, WRITTEN, 0);
    PPN_ASSERT(write_log_sender_flush(&sender, 0));
    for (size_t at = 0; at + WRITE_LOG_ACK <= input.size; at += WRITE_LOG_ACK) {
        if (!write_log_ack_decode(input.data + at, &ack))
            return;
        PPN_ASSERT(ack.end <= WRITE_LOG_FAILED && ack.unix_ms >= 0);
        write_log_sender_acknowledged(&sender, ack.position, (int64_t)at);
        uint32_t flushes = write_log_sender_step(&sender, (int64_t)at).flushes;
        PPN_ASSERT(flushes == 0 || (sender.status.live && ack.position == WRITTEN));
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    from_qemu(ppn_slice(data, size));
    from_target(ppn_slice(data, size));
    return 0;
}
