// SPDX-License-Identifier: ISC

/* The relay's end of a bridge. Each TCP connection has its own UDP port on the loopback.
 * tcp_limits.h decides which connections and datagrams are allowed. */

#include <stdlib.h>
#include <unistd.h>

#include "lib/base/assert.h"
#include "lib/os/os_process.h"
#include "lib/os/os_proxied.h"
#include "lib/os/os_stream.h"
#include "lib/os/os_udp.h"
#include "wg/bridge/bridge.h"
#include "wg/bridge/link.h"
#include "wg/bridge/tcp_limits.h"

enum { REPORT_MS = 1000, ACCEPTED_MAX = TCP_LIMITS_OPEN_MAX + 16, UDP_BUFFER = 512 * 1024 };

struct serve;

/* One for each slot of tcp_limits. While the port is reserved, only `udp` is set. */
struct slot {
    struct serve *serve;
    uint32_t index;
    struct link *link;
    struct os_udp *udp;
};

struct serve {
    struct os_loop *loop;
    struct bridge_pipe *pipe;
    struct tls_context *tls;
    struct os_listener *listener;
    struct os_timer sweep, report;
    struct tcp_limits limits;
    struct slot slots[TCP_LIMITS_SLOTS];
};

static const uint8_t loopback[16] = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 127, 0, 0, 1};

static struct ppn_endpoint local(uint16_t port)
{
    struct ppn_endpoint endpoint = {.port = port};
    for (size_t i = 0; i < sizeof(loopback); i++)
        endpoint.address[i] = loopback[i];
    return endpoint;
}

static void rearm(struct serve *serve)
{
    os_timer_at(&serve->sweep, tcp_limits_deadline(&serve->limits));
}

static void free_port(struct slot *slot)
{
    if (slot->udp != NULL)
        os_udp_close(slot->udp);
    slot->udp = NULL;
}

/* One of the two sides ended the connection. */
static void end_connection(struct slot *slot)
{
    struct serve *serve = slot->serve;
    link_close(slot->link);
    slot->link = NULL;
    if (!tcp_limits_close(&serve->limits, os_now(serve->loop), slot->index))
        free_port(slot);
    os_listener_release(serve->listener);
    rearm(serve);
}

static void on_open(void *context)
{
    (void)context;
}

static void on_frame(void *context, const struct bridge_frame *frame)
{
    struct slot *slot = context;
    struct serve *serve = slot->serve;
    uint16_t port;
    if (frame->port == BRIDGE_PORT_LINK) {
        if (frame->datagram.size == 1 && frame->datagram.data[0] == BRIDGE_VERSION)
            (void)link_send(slot->link, BRIDGE_PORT_LINK, frame->datagram);
        else
            end_connection(slot);
        return;
    }
    if (tcp_limits_up(&serve->limits, slot->index, frame->port, frame->datagram.size, &port) ==
        TCP_LIMITS_CLOSE) {
        end_connection(slot);
        return;
    }
    struct ppn_endpoint to = local(port);
    if (!os_udp_send(slot->udp, &to, frame->datagram))
        tcp_limits_dropped(&serve->limits, frame->datagram.size);
}

static void on_close(void *context, const char *text)
{
    struct slot *slot = context;
    (void)text;
    end_connection(slot);
}

static void on_datagram(void *context, const struct ppn_endpoint *from, struct ppn_slice datagram)
{
    struct slot *slot = context;
    struct serve *serve = slot->serve;
    uint16_t port;
    if (tcp_limits_down(&serve->limits, os_now(serve->loop), slot->index, from, datagram.size,
                        &port) != TCP_LIMITS_PASS)
        return;
    if (!link_send(slot->link, port, datagram))
        tcp_limits_dropped(&serve->limits, datagram.size);
}

static enum ppn_error fill(struct slot *slot, int fd, struct ppn_failure *failure)
{
    static const struct link_handler handler = {on_open, on_frame, on_close};
    struct serve *serve = slot->serve;
    struct os_udp_config config = {.bind = local(0),
                                   .receive_buffer_bytes = UDP_BUFFER,
                                   .on_receive = on_datagram,
                                   .context = slot};
    enum ppn_error error = os_udp_open(serve->loop, &config, &slot->udp, failure);
    if (error != PPN_OK) {
        close(fd);
        return error;
    }
    return link_accept(serve->loop, serve->tls, fd, &handler, slot, &slot->link, failure);
}

static void on_accept(void *context, int fd, const struct ppn_endpoint *from)
{
    struct serve *serve = context;
    struct ppn_failure failure;
    struct ppn_instant now = os_now(serve->loop);
    uint32_t index = tcp_limits_open(&serve->limits, now, from);
    if (index == TCP_LIMITS_NONE) {
        close(fd);
        os_listener_release(serve->listener);
        return;
    }
    struct slot *slot = &serve->slots[index];
    PPN_ASSERT(slot->link == NULL && slot->udp == NULL);
    if (fill(slot, fd, &failure) != PPN_OK) {
        slot->link = NULL;
        end_connection(slot);
    }
    rearm(serve);
}

static void on_client(void *context, int fd, const struct ppn_endpoint *client)
{
    struct serve *serve = context;
    if (fd < 0)
        os_listener_release(serve->listener);
    else
        on_accept(serve, fd, client);
}

static void on_proxied(void *context, int fd, const struct ppn_endpoint *from)
{
    struct serve *serve = context;
    (void)from;
    os_proxied_accept(serve->loop, fd, on_client, serve);
}

static void on_sweep(void *context)
{
    struct serve *serve = context;
    bool reserved;
    uint32_t index;
    while ((index = tcp_limits_expired(&serve->limits, os_now(serve->loop), &reserved)) !=
           TCP_LIMITS_NONE) {
        if (reserved)
            free_port(&serve->slots[index]);
        else
            end_connection(&serve->slots[index]);
    }
    rearm(serve);
}

static void on_report(void *context)
{
    struct serve *serve = context;
    const struct tcp_limits_stats *stats = &serve->limits.stats;
    struct bridge_report report = {
        .open = stats->open,
        .unanswered = stats->unanswered,
        .refused = stats->refused,
        .up_packets = stats->up.packets,
        .up_bytes = stats->up.bytes,
        .down_packets = stats->down.packets,
        .down_bytes = stats->down.bytes,
        .dropped_packets = stats->dropped.packets,
        .dropped_bytes = stats->dropped.bytes,
    };
    bridge_pipe_report(serve->pipe, &report);
    os_timer_after(&serve->report, ppn_ms(REPORT_MS));
}

enum ppn_error bridge_serve(struct os_loop *loop, struct bridge_pipe *pipe,
                            const struct bridge_serve_config *config, struct ppn_failure *failure)
{
    static struct serve serve;
    struct tcp_limits_config limits = {config->wireguard, config->relay_first, config->relay_last};
    struct os_listener_config listener = {.bind.port = config->port,
                                          .connections_max = ACCEPTED_MAX,
                                          .unix_path = config->behind,
                                          .unix_mode = 0660,
                                          .unix_group = (gid_t)config->proxy,
                                          .on_accept =
                                              config->behind != NULL ? on_proxied : on_accept,
                                          .context = &serve};
    serve.loop = loop;
    serve.pipe = pipe;
    tcp_limits_init(&serve.limits, &limits);
    for (uint32_t i = 0; i < TCP_LIMITS_SLOTS; i++)
        serve.slots[i] = (struct slot){.serve = &serve, .index = i};
    enum ppn_error error = os_listener_open(loop, &listener, &serve.listener, failure);
    if (error == PPN_OK && config->user != 0)
        error = os_process_become((uid_t)config->user, failure);
    if (error == PPN_OK)
        error = tls_context_new(true, &serve.tls, failure);
    if (error != PPN_OK)
        return error;
    os_timer_init(&serve.sweep, loop, on_sweep, &serve);
    os_timer_init(&serve.report, loop, on_report, &serve);
    on_report(&serve);
    return PPN_OK;
}
