// SPDX-License-Identifier: ISC
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "lib/base/assert.h"
#include "lib/os/os_address.h"
#include "lib/os/os_file.h"
#include "lib/os/os_socket.h"
#include "lib/os/os_stream_internal.h"

/* Small frames must be sent without delay, and a peer that disappears must be detected.
 * TCP_USER_TIMEOUT limits the wait for an acknowledgement, and keepalive limits silence.
 *
 * Keepalives are rarely needed: a caller that waits for an answer sends its own pings, and idle
 * connections are closed before the first keepalive. Earlier keepalives would cost an idle network
 * more than its gossip does. */
enum {
    USER_TIMEOUT_MS = 30000,
    KEEPALIVE_IDLE_S = 120,
    KEEPALIVE_INTERVAL_S = 5,
    KEEPALIVE_COUNT = 3
};

static void set(int fd, int level, int option, int value)
{
    /* If this fails, a dead peer is only detected later. */
    if (setsockopt(fd, level, option, &value, sizeof value) != 0)
        errno = 0;
}

static void tune_tcp(int fd, const struct os_stream_config *config)
{
    if (config->kernel_queue_max > 0)
        set(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, (int)config->kernel_queue_max);
    set(fd, IPPROTO_TCP, TCP_NODELAY, 1);
    set(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, USER_TIMEOUT_MS);
    set(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
    set(fd, IPPROTO_TCP, TCP_KEEPIDLE, KEEPALIVE_IDLE_S);
    set(fd, IPPROTO_TCP, TCP_KEEPINTVL, KEEPALIVE_INTERVAL_S);
    set(fd, IPPROTO_TCP, TCP_KEEPCNT, KEEPALIVE_COUNT);
}

enum ppn_error os_stream_connect(struct os_loop *loop, const struct os_stream_target *target,
                                 const struct os_stream_config *config, struct os_stream **stream,
                                 struct ppn_failure *failure)
{
    int fd, family;
    struct sockaddr_storage address;
    char text[OS_ENDPOINT_TEXT];
    *stream = NULL;
    struct os_socket_config socket_config = {.type = SOCK_STREAM,
                                             .bind = &target->from,
                                             .peer = &target->to,
                                             .interface = target->interface,
                                             .bind_skip_any = true};
    enum ppn_error error = os_socket_open(&socket_config, &fd, &family, failure);
    if (error != PPN_OK)
        return error;
    tune_tcp(fd, config);
    if (target->segment_max > 0)
        set(fd, IPPROTO_TCP, TCP_MAXSEG, target->segment_max);
    socklen_t size = os_endpoint_to_sockaddr(&target->to, family, &address);
    if (connect(fd, (struct sockaddr *)&address, size) != 0 && errno != EINPROGRESS) {
        int number = errno;
        close(fd);
        os_endpoint_text(&target->to, text);
        return ppn_fail(failure, os_errno(number), "cannot connect to %s: %s", text,
                        strerror(number));
    }
    return os_stream_make(loop, fd, true, config, stream, failure);
}

enum ppn_error os_stream_connect_unix(struct os_loop *loop, const char *path,
                                      const struct os_stream_config *config,
                                      struct os_stream **stream, struct ppn_failure *failure)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    *stream = NULL;
    if (strlen(path) > OS_UNIX_PATH_MAX)
        return ppn_fail(failure, PPN_ERROR_TOO_BIG, "the socket path %.80s... is too long", path);
    memcpy(address.sun_path, path, strlen(path));
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return os_fail(failure, "cannot create a socket");
    if (connect(fd, (struct sockaddr *)&address, sizeof address) != 0) {
        os_close(&fd);
        return os_fail(failure, "cannot connect to %s", path);
    }
    return os_stream_make(loop, fd, true, config, stream, failure);
}

enum ppn_error os_stream_adopt(struct os_loop *loop, int fd, const struct os_stream_config *config,
                               struct os_stream **stream, struct ppn_failure *failure)
{
    PPN_ASSERT(fd >= 0);
    int family = AF_UNSPEC;
    socklen_t size = sizeof family;
    if (getsockopt(fd, SOL_SOCKET, SO_DOMAIN, &family, &size) != 0) {
        *stream = NULL;
        os_close(&fd);
        return os_fail(failure, "not a socket");
    }
    if (family != AF_UNIX)
        tune_tcp(fd, config);
    return os_stream_make(loop, fd, false, config, stream, failure);
}

enum ppn_error os_stream_pair(int fds[static 2], struct ppn_failure *failure)
{
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, fds) == 0)
        return PPN_OK;
    return os_fail(failure, "cannot create a socket pair");
}
