// SPDX-License-Identifier: ISC
#pragma once

/* The internals of a stream, for the files of src/lib/os only. */

#include "lib/os/os_loop_internal.h"
#include "lib/os/os_stream.h"

struct os_bytes {
    uint8_t *data;
    size_t start, size, capacity; /* content is data[start .. start + size) */
};

struct os_stream {
    struct os_loop *loop;
    int fd;
    const struct os_stream_handler *handler; /* NULL: no more callbacks */
    void *context;
    struct os_io io;
    struct os_timer timer;   /* the deadline for connecting, idling or the last write */
    struct os_closure later; /* calls on_close, or on_read with the buffered bytes */
    struct os_bytes in, out;
    size_t write_max;
    struct ppn_duration idle_timeout;
    struct ppn_instant active_at; /* last time that bytes moved */
    struct os_orphan orphan;      /* while closing after the last write */
    uint32_t depth;               /* callbacks running */
    bool connecting, connected;
    bool paused, show_again;
    bool ended;            /* the peer finished sending */
    bool finish, finished; /* our half-close is requested; it is done */
    bool congested;
    bool corked;   /* writes are only queued */
    bool farewell; /* os_stream_close_after_write */
    bool failed;   /* on_close is due */
    bool closed;   /* it is freed when no callback runs any more */
    enum ppn_error reason;
    char text[160];
};

/* Creates a stream for a socket. Takes ownership of the socket, even on failure. */
enum ppn_error os_stream_make(struct os_loop *loop, int fd, bool connecting,
                              const struct os_stream_config *config, struct os_stream **stream,
                              struct ppn_failure *failure) PPN_CHECK;
/* os_stream_write of two parts as one. */
enum ppn_error os_stream_write_two(struct os_stream *stream, struct ppn_slice first,
                                   struct ppn_slice second) PPN_CHECK;
/* Writes that follow are only queued, until the cork is removed. */
void os_stream_cork(struct os_stream *stream, bool corked);
/* Marks the stream as failed; on_close follows before the loop sleeps. Only the first reason is
 * kept. */
void os_stream_fail(struct os_stream *stream, enum ppn_error reason, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
