// SPDX-License-Identifier: ISC
#include "vm/write_log/core/write_log_sender.h"

#include <string.h>

#include "lib/base/assert.h"

static int64_t earlier(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

void write_log_sender_end(struct write_log_sender *sender, enum write_log_end end)
{
    if (!sender->status.live)
        return;
    sender->status.live = 0;
    sender->status.end = end;
    sender->blocked = sender->order.leased;
    sender->changed = true;
    for (uint32_t i = 0; i < sender->flush_count; i++)
        /* the position would mean something else in the next log */
        sender->flushes[i].position = 0;
}

void write_log_sender_detached(struct write_log_sender *sender, enum write_log_end end)
{
    sender->flush_count = 0;
    write_log_sender_end(sender, end);
}

void write_log_sender_connected(struct write_log_sender *sender)
{
    sender->status.serial = 0;
    sender->changed = true;
}

bool write_log_sender_order(struct write_log_sender *sender, const struct write_log_order *order,
                            int64_t now_ms)
{
    bool other = order->log != sender->order.log, begins = other && order->log != 0;
    if (other)
        write_log_sender_end(sender, WRITE_LOG_ORDERED);
    if (begins) {
        sender->status = (struct write_log_status){.live = 1};
        sender->log =
            (struct write_log_progress){.heartbeat_ms = now_ms, .bucket_empty_ms = now_ms};
    }
    sender->order = *order;
    sender->status.serial = order->serial;
    sender->status.log = order->log;
    sender->blocked = order->leased && (sender->blocked || !sender->status.live);
    sender->changed = true;
    return begins;
}

bool write_log_sender_has_space(const struct write_log_sender *sender)
{
    return !sender->status.live ||
           sender->status.position - sender->log.acknowledged < WRITE_LOG_WINDOW;
}

static bool all_acknowledged(const struct write_log_sender *sender)
{
    return sender->log.acknowledged == sender->status.position && !sender->log.heartbeat_unanswered;
}

static bool guest_waits(const struct write_log_sender *sender)
{
    return sender->flush_count > 0 || !write_log_sender_has_space(sender);
}

void write_log_sender_appended(struct write_log_sender *sender, enum write_log_appended what,
                               uint64_t bytes, int64_t now_ms)
{
    struct write_log_progress *log = &sender->log;
    uint64_t end = sender->status.position + bytes;
    PPN_ASSERT(sender->status.live);
    if (!guest_waits(sender))
        log->waiting_ms = now_ms;
    if (all_acknowledged(sender)) {
        log->progress_ms = now_ms;
        log->timed = (struct write_log_wait){end, now_ms};
    }
    sender->status.position = end;
    if (!write_log_sender_has_space(sender))
        log->full_ms = now_ms;
    if (what == WRITE_LOG_APPENDED_HEARTBEAT)
        log->heartbeat_unanswered = true;
    if (what == WRITE_LOG_APPENDED_WRITE)
        log->written = end;
    if (what == WRITE_LOG_APPENDED_CHECKPOINT) {
        log->checkpoints = sender->order.checkpoints;
        log->checkpoint_end = end;
    }
}

bool write_log_sender_flush(struct write_log_sender *sender, int64_t now_ms)
{
    if (sender->flush_count == WRITE_LOG_FLUSHES_MAX)
        return false;
    if (!guest_waits(sender))
        sender->log.waiting_ms = now_ms;
    int64_t since_ms = now_ms < sender->log.backlog_ms ? sender->log.full_ms : now_ms;
    sender->flushes[sender->flush_count++] =
        (struct write_log_wait){sender->status.live ? sender->log.written : 0, since_ms};
    return true;
}

/* The bucket's level is stored as the time at which the bucket will be empty. */
static void count_wait(struct write_log_sender *sender, uint64_t bytes, int64_t now_ms)
{
    struct write_log_progress *log = &sender->log;
    int64_t timeout = sender->order.timeout_ms, waited = now_ms - log->waiting_ms;
    if (waited <= timeout / 4 + timeout / 2 * (int64_t)bytes / WRITE_LOG_WINDOW)
        return;
    if (log->bucket_empty_ms < now_ms)
        log->bucket_empty_ms = now_ms;
    /* A wait beyond the timeout means that this machine was stalled, not the target. */
    log->bucket_empty_ms += earlier(waited, timeout) * WRITE_LOG_BUCKET_LEAK;
}

void write_log_sender_acknowledged(struct write_log_sender *sender, uint64_t position,
                                   int64_t now_ms)
{
    struct write_log_progress *log = &sender->log;
    if (position < log->acknowledged || position > sender->status.position)
        write_log_sender_end(sender, WRITE_LOG_FAILED);
    if (!sender->status.live || (position == log->acknowledged && !log->heartbeat_unanswered))
        return;
    if (guest_waits(sender))
        count_wait(sender, position - log->acknowledged, now_ms);
    if (!write_log_sender_has_space(sender))
        log->backlog_ms = now_ms + WRITE_LOG_BACKLOG_MS;
    log->acknowledged = position;
    log->heartbeat_unanswered = false;
    log->progress_ms = log->waiting_ms = now_ms;
    if (position >= log->timed.position)
        log->timed = (struct write_log_wait){sender->status.position, now_ms};
    if (position >= log->checkpoint_end && sender->status.checkpoints != log->checkpoints) {
        sender->status.checkpoints = log->checkpoints;
        sender->changed = true;
    }
}

static uint32_t acknowledged_flushes(const struct write_log_sender *sender)
{
    uint32_t count = 0;
    while (count < sender->flush_count &&
           sender->flushes[count].position <= sender->log.acknowledged)
        count++;
    return count;
}

/* Returns when the log ends unless more is acknowledged. */
static int64_t expiry(const struct write_log_sender *sender)
{
    const struct write_log_progress *log = &sender->log;
    if (all_acknowledged(sender))
        return INT64_MAX;
    int64_t since = earlier(log->progress_ms, log->timed.since_ms + sender->order.timeout_ms);
    if (!write_log_sender_has_space(sender))
        since = earlier(since, log->full_ms);
    uint32_t oldest = acknowledged_flushes(sender);
    if (oldest < sender->flush_count)
        since = earlier(since, sender->flushes[oldest].since_ms);
    return since + sender->order.timeout_ms;
}

int64_t write_log_sender_deadline(const struct write_log_sender *sender)
{
    return sender->status.live ? earlier(expiry(sender), sender->log.heartbeat_ms) : INT64_MAX;
}

static void evaluate(struct write_log_sender *sender, int64_t now_ms)
{
    int64_t timeout = sender->order.timeout_ms;
    /* A target that is cut off may have acknowledged a little just after the flush began. */
    bool silent = now_ms - sender->log.progress_ms >= timeout - timeout / 4;
    if (now_ms >= expiry(sender))
        write_log_sender_end(sender, silent ? WRITE_LOG_SILENT : WRITE_LOG_SLOW);
    if (sender->log.bucket_empty_ms - now_ms >
        timeout * WRITE_LOG_BUCKET_TIMEOUTS * WRITE_LOG_BUCKET_LEAK)
        write_log_sender_end(sender, WRITE_LOG_SLOW);
}

struct write_log_sender_updates write_log_sender_step(struct write_log_sender *sender,
                                                      int64_t now_ms)
{
    evaluate(sender, now_ms);
    bool appends = sender->status.live && write_log_sender_has_space(sender);
    bool beats = sender->status.live && now_ms >= sender->log.heartbeat_ms;
    struct write_log_sender_updates updates = {
        .flushes = sender->blocked ? 0 : acknowledged_flushes(sender),
        .checkpoint = appends && sender->order.checkpoints > sender->log.checkpoints,
        .heartbeat = beats && all_acknowledged(sender),
        .status = sender->changed || beats};
    if (beats)
        sender->log.heartbeat_ms = now_ms + WRITE_LOG_HEARTBEAT_MS;
    sender->changed = false;
    sender->flush_count -= updates.flushes;
    memmove(sender->flushes, sender->flushes + updates.flushes,
            sender->flush_count * sizeof(sender->flushes[0]));
    return updates;
}
