// SPDX-License-Identifier: ISC
#pragma once

/* A TCP connection for use in a dedicated thread. The calls block, and can be interrupted. The
 * errors are TIMEOUT after too much silence, CLOSED at the end of the stream, CANCELLED if the
 * owner cancels, and those of os_errno. */

#include <stddef.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/base/slice.h"
#include "lib/base/time.h"
#include "lib/model/facts.h"

enum { OS_TCP_TICK_MS = 20 };

/* Connections outside the mesh use segments that fit IPv6's minimum MTU, because a link may drop
 * larger ones silently. The limit is announced in the SYN, so it holds in both directions. */
enum { OS_TCP_SAFE_MSS = 1220 };

struct os_tcp {
    int fd;                      /* non-blocking; -1 if there is no connection */
    struct ppn_duration silence; /* the longest wait for one byte to move */
    /* Called before each step, and every OS_TCP_TICK_MS during a wait. Returning false cancels the
     * call. */
    bool (*go_on)(void *context);
    void *context;
};

enum ppn_error os_tcp_connect(struct os_tcp *tcp, const struct ppn_endpoint *from,
                              const struct ppn_endpoint *to) PPN_CHECK;
/* Reads exactly `size` bytes, and none beyond them. */
enum ppn_error os_tcp_read(struct os_tcp *tcp, void *bytes, size_t size) PPN_CHECK;
/* `more` means that another write follows at once. */
enum ppn_error os_tcp_write(struct os_tcp *tcp, struct ppn_slice bytes, bool more) PPN_CHECK;
/* Sleeps, unless `go_on` cancels it. */
enum ppn_error os_tcp_pause(const struct os_tcp *tcp, struct ppn_duration pause) PPN_CHECK;
/* Closes the connection, and drops any data that has not been sent yet. */
void os_tcp_abort(struct os_tcp *tcp);

/* ---- these never wait, so the loop may call them ---- */

struct os_tcp_state {
    struct ppn_duration round_trip; /* smoothed */
    uint64_t acked_bytes;
    bool sending; /* some bytes are waiting to be sent or acknowledged */
};

/* Returns false if the connection has ended. */
bool os_tcp_state(int fd, struct os_tcp_state *state);
/* Makes the kernel pace the packets to this rate. 0 means no limit. */
void os_tcp_limit_rate(int fd, uint64_t bytes_per_s);
/* Chooses CUBIC, where the kernel has it. A machine's default may be BBR, which keeps its rate
 * while a short queue overflows, and so sends many packets twice. */
void os_tcp_slow_down_on_loss(int fd);
/* Turns on keepalive, so that an idle connection breaks when the peer is gone for `silence`. It
 * stays open if the peer is alive but does not read. */
void os_tcp_keep_alive(int fd, struct ppn_duration silence);
/* Sends a few bytes on a connection whose buffer is empty. */
enum ppn_error os_tcp_send_now(int fd, struct ppn_slice bytes) PPN_CHECK;
/* Shuts the connection down for all processes that hold it. `reset` also drops unsent data. */
void os_tcp_shut(int fd, bool reset);
