// SPDX-License-Identifier: ISC
#include <errno.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/assert.h"
#include "lib/os/os_file.h"
#include "lib/os/os_net.h"

enum { QUIET_MS = 250, READS_A_ROUND = 64 };

struct os_net_watch {
    int fd;
    struct os_io io;
    struct os_timer timer;
    os_fn *on_change;
    void *context;
};

/* The messages are discarded, because the owner reads the whole state again after any change. An
 * overrun (ENOBUFS) counts as a change too. */
static void on_ready(void *context, unsigned ready)
{
    (void)ready;
    struct os_net_watch *watch = context;
    char buffer[4096];
    for (int i = 0; i < READS_A_ROUND; i++) {
        ssize_t got = recv(watch->fd, buffer, sizeof buffer, MSG_DONTWAIT);
        if (got <= 0 && errno != ENOBUFS)
            break;
    }
    if (!os_timer_armed(&watch->timer))
        os_timer_after(&watch->timer, ppn_ms(QUIET_MS));
}

static void on_quiet(void *context)
{
    struct os_net_watch *watch = context;
    watch->on_change(watch->context);
}

enum ppn_error os_net_watch_open(struct os_loop *loop, os_fn *on_change, void *context,
                                 struct os_net_watch **out, struct ppn_failure *failure)
{
    PPN_ASSERT(on_change != NULL);
    struct sockaddr_nl address = {
        .nl_family = AF_NETLINK,
        .nl_groups = RTMGRP_LINK | RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR | RTMGRP_IPV4_ROUTE |
                     RTMGRP_IPV6_ROUTE | RTMGRP_IPV4_RULE | 1U << (RTNLGRP_IPV6_RULE - 1) |
                     1U << (RTNLGRP_IPV4_NETCONF - 1) | 1U << (RTNLGRP_IPV6_NETCONF - 1)};
    *out = NULL;
    struct os_net_watch *watch = calloc(1, sizeof *watch);
    if (!watch)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "no memory to watch the network");
    watch->fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_ROUTE);
    if (watch->fd < 0 || bind(watch->fd, (struct sockaddr *)&address, sizeof address) != 0) {
        enum ppn_error error = os_fail(failure, "cannot watch the network for changes");
        os_close(&watch->fd);
        free(watch);
        return error;
    }
    watch->on_change = on_change;
    watch->context = context;
    os_io_init(&watch->io, loop, watch->fd, on_ready, watch);
    os_timer_init(&watch->timer, loop, on_quiet, watch);
    os_io_want(&watch->io, OS_READABLE);
    *out = watch;
    return PPN_OK;
}

void os_net_watch_close(struct os_net_watch *watch)
{
    if (!watch)
        return;
    os_io_stop(&watch->io);
    os_timer_stop(&watch->timer);
    close(watch->fd);
    free(watch);
}
