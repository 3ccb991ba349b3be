// SPDX-License-Identifier: ISC
#include "lib/os/os_tcp.h"

#include <errno.h>
#include <linux/tcp.h> /* libc's struct tcp_info lacks the newer fields */
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/os/os_address.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_file.h"
#include "lib/os/os_socket.h"

enum { STATE_CLOSED = 7 /* TCP_CLOSE; its header conflicts with the kernel's */, PROBES = 3 };

/* Errors are ignored, because the connection also works without these options. */
static void set(int fd, int level, int option, int value)
{
    (void)setsockopt(fd, level, option, &value, sizeof(value));
}

static enum ppn_error wait_for(const struct os_tcp *tcp, int fd, short events,
                               struct ppn_duration longest)
{
    struct ppn_instant deadline = ppn_after(os_clock_monotonic(), longest);
    struct pollfd watch = {.fd = fd, .events = events};
    while (tcp->go_on(tcp->context)) {
        if (poll(&watch, 1, OS_TCP_TICK_MS) > 0)
            return PPN_OK;
        if (ppn_due(deadline, os_clock_monotonic()))
            return PPN_ERROR_TIMEOUT;
    }
    return PPN_ERROR_CANCELLED;
}

enum ppn_error os_tcp_pause(const struct os_tcp *tcp, struct ppn_duration pause)
{
    if (pause.ns == 0 || wait_for(tcp, -1, 0, pause) == PPN_ERROR_TIMEOUT)
        return PPN_OK;
    return PPN_ERROR_CANCELLED;
}

enum ppn_error os_tcp_connect(struct os_tcp *tcp, const struct ppn_endpoint *from,
                              const struct ppn_endpoint *to)
{
    struct os_socket_config config = {
        .type = SOCK_STREAM, .bind = from, .peer = to, .bind_skip_any = true};
    struct sockaddr_storage address;
    int family = 0, number = 0;
    enum ppn_error error = os_socket_open(&config, &tcp->fd, &family, NULL);
    if (error != PPN_OK) {
        tcp->fd = -1;
        return error;
    }
    set(tcp->fd, IPPROTO_TCP, TCP_NODELAY, 1);
    socklen_t size = os_endpoint_to_sockaddr(to, family, &address);
    if (connect(tcp->fd, (struct sockaddr *)&address, size) != 0 && errno != EINPROGRESS)
        return os_errno(errno);
    error = wait_for(tcp, tcp->fd, POLLOUT, tcp->silence);
    if (error != PPN_OK)
        return error;
    size = sizeof(number);
    if (getsockopt(tcp->fd, SOL_SOCKET, SO_ERROR, &number, &size) != 0)
        number = errno;
    return number == 0 ? PPN_OK : os_errno(number);
}

/* Call it after a recv or send that transferred nothing. */
static enum ppn_error wait_or_fail(const struct os_tcp *tcp, ssize_t result, short events)
{
    if (result == 0)
        return PPN_ERROR_CLOSED;
    if (errno != EAGAIN && errno != EINTR)
        return os_errno(errno);
    return wait_for(tcp, tcp->fd, events, tcp->silence);
}

enum ppn_error os_tcp_read(struct os_tcp *tcp, void *bytes, size_t size)
{
    enum ppn_error error = tcp->go_on(tcp->context) ? PPN_OK : PPN_ERROR_CANCELLED;
    for (size_t have = 0; have < size && error == PPN_OK;) {
        ssize_t got = recv(tcp->fd, (uint8_t *)bytes + have, size - have, MSG_DONTWAIT);
        if (got > 0)
            have += (size_t)got;
        else
            error = wait_or_fail(tcp, got, POLLIN);
    }
    return error;
}

enum ppn_error os_tcp_write(struct os_tcp *tcp, struct ppn_slice bytes, bool more)
{
    int flags = MSG_DONTWAIT | MSG_NOSIGNAL | (more ? MSG_MORE : 0);
    enum ppn_error error = tcp->go_on(tcp->context) ? PPN_OK : PPN_ERROR_CANCELLED;
    for (size_t done = 0; done < bytes.size && error == PPN_OK;) {
        ssize_t sent = send(tcp->fd, bytes.data + done, bytes.size - done, flags);
        if (sent > 0)
            done += (size_t)sent;
        else
            error = wait_or_fail(tcp, sent, POLLOUT);
    }
    return error;
}

void os_tcp_abort(struct os_tcp *tcp)
{
    if (tcp->fd < 0)
        return;
    os_tcp_shut(tcp->fd, true);
    (void)close(tcp->fd);
    tcp->fd = -1;
}

bool os_tcp_state(int fd, struct os_tcp_state *state)
{
    struct tcp_info info = {0};
    socklen_t size = sizeof(info);
    if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) != 0 || info.tcpi_state == STATE_CLOSED)
        return false;
    *state = (struct os_tcp_state){.round_trip = ppn_ns((int64_t)info.tcpi_rtt * 1000),
                                   .acked_bytes = info.tcpi_bytes_acked,
                                   .sending = info.tcpi_notsent_bytes > 0 || info.tcpi_unacked > 0};
    return true;
}

void os_tcp_limit_rate(int fd, uint64_t bytes_per_s)
{
    uint32_t rate =
        bytes_per_s > 0 && bytes_per_s < UINT32_MAX ? (uint32_t)bytes_per_s : UINT32_MAX;
    (void)setsockopt(fd, SOL_SOCKET, SO_MAX_PACING_RATE, &rate, sizeof(rate));
}

void os_tcp_slow_down_on_loss(int fd)
{
    static const char name[] = "cubic";
    (void)setsockopt(fd, IPPROTO_TCP, TCP_CONGESTION, name, sizeof(name) - 1);
}

void os_tcp_keep_alive(int fd, struct ppn_duration silence)
{
    int step_s = (int)(ppn_to_ms(silence) / 1000 / (PROBES + 1));
    set(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, 0);
    set(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
    set(fd, IPPROTO_TCP, TCP_KEEPIDLE, step_s);
    set(fd, IPPROTO_TCP, TCP_KEEPINTVL, step_s);
    set(fd, IPPROTO_TCP, TCP_KEEPCNT, PROBES);
}

enum ppn_error os_tcp_send_now(int fd, struct ppn_slice bytes)
{
    ssize_t sent = send(fd, bytes.data, bytes.size, MSG_DONTWAIT | MSG_NOSIGNAL);
    return sent == (ssize_t)bytes.size ? PPN_OK : PPN_ERROR_CLOSED;
}

void os_tcp_shut(int fd, bool reset)
{
    /* Connecting to AF_UNSPEC is how Linux resets a connection that is still open elsewhere. */
    struct sockaddr nowhere = {.sa_family = AF_UNSPEC};
    if (!reset || connect(fd, &nowhere, sizeof(nowhere)) != 0)
        (void)shutdown(fd, SHUT_RDWR);
}
