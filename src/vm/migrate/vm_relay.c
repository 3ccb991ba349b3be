// SPDX-License-Identifier: ISC
#include "vm/migrate/vm_relay.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/os/os_loop.h"

enum { BUFFER_BYTES = 256 * 1024, UNSENT_BYTES = 128 * 1024, SILENCE_S = 10 };

struct side {
    int fd;
    struct os_io io;
    size_t size, sent; /* these count the bytes that came from this side */
    uint8_t bytes[BUFFER_BYTES];
};

struct vm_relay {
    struct side sides[2];
    uint64_t bytes;
};

/* Returns false if the connection has ended. */
static bool carry(struct vm_relay *relay, struct side *from, const struct side *to)
{
    if (from->sent == from->size) {
        ssize_t got = recv(from->fd, from->bytes, sizeof(from->bytes), MSG_DONTWAIT);
        if (got <= 0)
            return got < 0 && (errno == EAGAIN || errno == EINTR);
        from->size = (size_t)got;
        from->sent = 0;
    }
    ssize_t sent = send(to->fd, from->bytes + from->sent, from->size - from->sent,
                        MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent < 0)
        return errno == EAGAIN || errno == EINTR;
    from->sent += (size_t)sent;
    relay->bytes += (uint64_t)sent;
    return true;
}

/* The sockets are closed, since shutdown() does not wake a QEMU that is waiting for buffer space to
 * write. */
static void close_sides(struct vm_relay *relay)
{
    for (size_t i = 0; i < 2 && relay->sides[i].fd >= 0; i++) {
        os_io_stop(&relay->sides[i].io);
        close(relay->sides[i].fd);
        relay->sides[i].fd = -1;
    }
}

static void on_ready(void *context, unsigned)
{
    struct vm_relay *relay = context;
    struct side *sides = relay->sides;
    if (!carry(relay, &sides[0], &sides[1]) || !carry(relay, &sides[1], &sides[0])) {
        close_sides(relay);
        return;
    }
    for (size_t i = 0; i < 2; i++) {
        const struct side *other = &sides[1 - i];
        os_io_want(&sides[i].io, (sides[i].sent == sides[i].size ? OS_READABLE : 0) |
                                     (other->sent < other->size ? OS_WRITABLE : 0));
    }
}

struct vm_relay *vm_relay_open(struct os_loop *loop, int first_fd, int second_fd)
{
    const int fds[2] = {first_fd, second_fd};
    struct vm_relay *relay = calloc(1, sizeof(*relay));
    for (size_t i = 0; i < 2; i++) {
        if (!relay) {
            close(fds[i]);
            continue;
        }
        relay->sides[i].fd = fds[i];
        os_io_init(&relay->sides[i].io, loop, fds[i], on_ready, relay);
        os_io_want(&relay->sides[i].io, OS_READABLE);
    }
    return relay;
}

void vm_relay_close(struct vm_relay *relay)
{
    if (relay)
        close_sides(relay);
    free(relay);
}

uint64_t vm_relay_bytes(const struct vm_relay *relay)
{
    return relay ? relay->bytes : 0;
}

void vm_relay_tune(int fd)
{
    static const struct {
        int level, name, value;
    } options[] = {{IPPROTO_TCP, TCP_NODELAY, 1},
                   {IPPROTO_TCP, TCP_NOTSENT_LOWAT, UNSENT_BYTES},
                   {IPPROTO_TCP, TCP_USER_TIMEOUT, SILENCE_S * 1000},
                   {IPPROTO_TCP, TCP_KEEPIDLE, SILENCE_S / 2},
                   {IPPROTO_TCP, TCP_KEEPINTVL, 1},
                   {SOL_SOCKET, SO_KEEPALIVE, 1}};
    for (size_t i = 0; i < sizeof(options) / sizeof(options[0]); i++)
        (void)setsockopt(fd, options[i].level, options[i].name, &options[i].value, sizeof(int));
}
