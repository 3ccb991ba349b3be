// SPDX-License-Identifier: ISC
/* ppn-log-send (see log_send.h). This is the shell of vm/write_log/core/write_log_sender.h. */

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>

#include "lib/base/assert.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_file.h"
#include "lib/unpack/confine.h"
#include "vm/write_log/core/write_log_record.h"
#include "vm/write_log/core/write_log_sender.h"
#include "vm/write_log/send/log_send.h"
#include "vm/write_log/send/log_send_nbd.h"

_Static_assert((int)LOG_NBD_PAYLOAD_MAX <= (int)WRITE_LOG_DATA_MAX, "a request makes one record");

enum {
    REPLIES_MAX = 4096, /* in bytes, and far more than QEMU's requests in flight need */
    ACKS_MAX = 256,
    /* half of the queue may have been sent already */
    QUEUE_MAX = 2 * (WRITE_LOG_WINDOW + 2 * WRITE_LOG_RECORD_MAX)
};

enum { GUEST, DAEMON_LISTENER, FILTER_LISTENER, DAEMON, FILTER, TUNNEL, WATCHED };

static struct pollfd watched[WATCHED];
static struct write_log_sender sender;
static struct log_nbd nbd;
static struct ppn_writer requests, replies, acks, queue;
static size_t queue_sent;
static uint64_t flush_cookies[WRITE_LOG_FLUSHES_MAX];
static int64_t now_ms, target_unix_ms;
static bool status_due, write_through;

static void consume(struct ppn_writer *buffer, size_t size)
{
    buffer->size -= size;
    memmove(buffer->data, buffer->data + size, buffer->size);
}

/* Returns false if the connection has ended. */
static bool receive(int peer, struct ppn_writer *buffer)
{
    size_t free_bytes = buffer->capacity - buffer->size;
    ssize_t got = recv(watched[peer].fd, buffer->data + buffer->size, free_bytes, MSG_DONTWAIT);
    buffer->size += got > 0 ? (size_t)got : 0;
    return got > 0 || free_bytes == 0 || (got < 0 && errno == EAGAIN);
}

static ssize_t transmit(int peer, const void *bytes, size_t size)
{
    return size == 0 ? 0 : send(watched[peer].fd, bytes, size, MSG_DONTWAIT | MSG_NOSIGNAL);
}

static void close_tunnel(void)
{
    if (watched[TUNNEL].fd >= 0)
        (void)shutdown(watched[TUNNEL].fd, SHUT_RDWR); /* the daemon has it open too */
    os_close(&watched[TUNNEL].fd);
    acks.size = queue.size = queue_sent = 0;
    target_unix_ms = 0;
}

static void read_acks(void)
{
    bool open = receive(TUNNEL, &acks);
    for (struct write_log_ack ack; acks.size >= WRITE_LOG_ACK; consume(&acks, WRITE_LOG_ACK)) {
        if (!write_log_ack_decode(acks.data, &ack))
            write_log_sender_end(&sender, WRITE_LOG_FAILED);
        else if (ack.ended)
            write_log_sender_end(&sender, ack.end);
        write_log_sender_acknowledged(&sender, ack.position, now_ms);
        target_unix_ms = ack.unix_ms;
    }
    if (!open)
        write_log_sender_end(&sender, WRITE_LOG_CLOSED);
}

static void append(enum write_log_kind kind, uint64_t offset, uint64_t bytes, const uint8_t *data)
{
    struct write_log_record record = {.kind = kind,
                                      .timeout_ms = sender.order.timeout_ms,
                                      .position = sender.status.position,
                                      .offset = offset,
                                      .bytes = bytes,
                                      .unix_ms = target_unix_ms,
                                      .trimmed = sender.order.trimmed};
    uint8_t header[WRITE_LOG_HEADER];
    /* The window guarantees space in the queue, unless the target has acknowledged data that it
     * never received. */
    if (write_log_record_size(&record) > queue.capacity - queue.size)
        write_log_sender_end(&sender, WRITE_LOG_FAILED);
    if (!sender.status.live)
        return;
    write_log_record_encode(&record, header);
    ppn_write(&queue, ppn_slice(header, sizeof(header)));
    if (data)
        ppn_write(&queue, ppn_slice(data, bytes));
    write_log_sender_appended(&sender,
                              kind == WRITE_LOG_HEARTBEAT    ? WRITE_LOG_APPENDED_HEARTBEAT
                              : kind == WRITE_LOG_CHECKPOINT ? WRITE_LOG_APPENDED_CHECKPOINT
                                                             : WRITE_LOG_APPENDED_WRITE,
                              write_log_record_end(&record) - record.position, now_ms);
}

static void send_queue(void)
{
    ssize_t sent = transmit(TUNNEL, queue.data + queue_sent, queue.size - queue_sent);
    if (sent < 0 && errno != EAGAIN) {
        read_acks(); /* the last acknowledgement may give the reason */
        write_log_sender_end(&sender, WRITE_LOG_CLOSED);
    }
    queue_sent += sent > 0 ? (size_t)sent : 0;
    if (queue_sent >= queue.size - queue_sent) {
        consume(&queue, queue_sent);
        queue_sent = 0;
    }
}

/* Returns the same as recv. There is space for one descriptor, so the kernel drops any others. */
static ssize_t receive_order(struct write_log_order *order, int *tunnel)
{
    _Alignas(struct cmsghdr) char control[CMSG_LEN(sizeof(int))];
    struct iovec part = {order, sizeof(*order)};
    struct msghdr message = {.msg_iov = &part,
                             .msg_iovlen = 1,
                             .msg_control = control,
                             .msg_controllen = sizeof(control)};
    ssize_t got = recvmsg(watched[DAEMON].fd, &message, 0);
    struct cmsghdr *rights = got > 0 ? CMSG_FIRSTHDR(&message) : NULL;
    if (rights && rights->cmsg_type == SCM_RIGHTS)
        memcpy(tunnel, CMSG_DATA(rights), sizeof(*tunnel));
    return got;
}

static void read_orders(void)
{
    while (watched[DAEMON].fd >= 0) {
        struct write_log_order order = {0};
        int tunnel = -1;
        ssize_t got = receive_order(&order, &tunnel);
        if (got < 0 && errno == EAGAIN)
            return;
        if (got < 0 && errno == ECONNRESET)
            continue; /* the daemon's last orders can still be read */
        if (got <= 0) {
            os_close(&watched[DAEMON].fd);
        } else if (write_log_sender_order(&sender, &order, now_ms)) {
            close_tunnel();
            watched[TUNNEL].fd = tunnel;
            if (tunnel < 0 || watched[FILTER].fd < 0 || nbd.phase == LOG_NBD_UNFRAMED)
                write_log_sender_end(&sender, WRITE_LOG_FAILED);
        } else {
            os_close(&tunnel);
        }
    }
}

static void accept_daemon(void)
{
    int fd = accept4(LOG_SEND_FD_CONTROL, NULL, NULL, SOCK_NONBLOCK);
    if (fd < 0)
        return;
    read_orders();
    os_close(&watched[DAEMON].fd);
    watched[DAEMON].fd = fd;
    write_log_sender_connected(&sender);
}

static void close_filter(enum write_log_end end)
{
    os_close(&watched[FILTER].fd);
    requests.size = 0;
    replies = ppn_writer(replies.data, replies.capacity);
    write_log_sender_detached(&sender, end);
}

static void accept_filter(void)
{
    int fd = accept4(LOG_SEND_FD_NBD, NULL, NULL, SOCK_NONBLOCK);
    if (fd < 0 || watched[FILTER].fd >= 0) {
        os_close(&fd);
        return;
    }
    watched[FILTER].fd = fd;
    log_nbd_greet(&nbd, &replies);
}

/* Returns false if the connection must be closed. */
static bool serve(const struct log_nbd_message *message)
{
    if (nbd.phase == LOG_NBD_UNFRAMED)
        write_log_sender_end(&sender, WRITE_LOG_FAILED);
    bool writes = message->kind == LOG_NBD_WRITE || message->kind == LOG_NBD_ZERO;
    if (writes)
        append(message->kind == LOG_NBD_WRITE ? WRITE_LOG_WRITE : WRITE_LOG_ZERO, message->offset,
               message->size, message->data);
    if (writes && !write_through) {
        vm_nbd_reply_write(&replies, message->cookie);
        return true;
    }
    if ((writes || message->kind == LOG_NBD_FLUSH) && write_log_sender_flush(&sender, now_ms)) {
        flush_cookies[sender.flush_count - 1] = message->cookie;
        return true;
    }
    return message->kind == LOG_NBD_ANSWERED;
}

static void serve_filter(void)
{
    bool open = !(watched[FILTER].revents & POLLIN) || receive(FILTER, &requests);
    size_t done = 0;
    while (write_log_sender_has_space(&sender)) {
        struct log_nbd_message message =
            log_nbd_parse(&nbd, ppn_slice(requests.data + done, requests.size - done), &replies);
        if (message.kind == LOG_NBD_INCOMPLETE)
            break;
        if (!serve(&message)) {
            close_filter(message.kind == LOG_NBD_DISCONNECT ? WRITE_LOG_ORDERED : WRITE_LOG_FAILED);
            return;
        }
        done += message.consumed;
    }
    consume(&requests, done);
    if (!open || watched[FILTER].revents & (POLLHUP | POLLERR))
        close_filter(WRITE_LOG_FAILED);
}

static void step(void)
{
    const struct write_log_checkpoint *checkpoint = &sender.order.checkpoint;
    struct write_log_sender_updates updates = write_log_sender_step(&sender, now_ms);
    for (uint32_t i = 0; i < updates.flushes; i++)
        vm_nbd_reply_write(&replies, flush_cookies[i]);
    memmove(flush_cookies, flush_cookies + updates.flushes, sender.flush_count * sizeof(uint64_t));
    if (updates.heartbeat)
        append(WRITE_LOG_HEARTBEAT, 0, 0, NULL);
    if (updates.checkpoint)
        append(WRITE_LOG_CHECKPOINT, checkpoint->from, WRITE_LOG_POINT_SIZE, checkpoint->point);
    status_due |= updates.status;
    if (!sender.status.live)
        close_tunnel();
}

/* The records go first, so that the target's disk works while the guest's own is flushed. */
static void send_all(void)
{
    send_queue();
    if (replies.overflow || transmit(FILTER, replies.data, replies.size) != (ssize_t)replies.size)
        close_filter(WRITE_LOG_FAILED);
    replies.size = 0;
    if (status_due)
        status_due = transmit(DAEMON, &sender.status, sizeof(sender.status)) < 0 && errno == EAGAIN;
}

static void await_events(void)
{
    int64_t left_ms = write_log_sender_deadline(&sender) - now_ms;
    int wait_ms = sender.changed || left_ms < 0 ? 0 : sender.status.live ? (int)left_ms : -1;
    watched[DAEMON].events = status_due ? POLLIN | POLLOUT : POLLIN;
    watched[TUNNEL].events = queue.size > 0 ? POLLIN | POLLOUT : POLLIN;
    watched[FILTER].events = write_log_sender_has_space(&sender) ? POLLIN : 0;
    while (poll(watched, WATCHED, wait_ms) < 0)
        PPN_ASSERT(errno == EINTR);
    now_ms = ppn_to_ms(ppn_between((struct ppn_instant){0}, os_clock_monotonic()));
}

static void set_up(void)
{
    static uint8_t request_bytes[LOG_NBD_MESSAGE_MAX], reply_bytes[REPLIES_MAX],
        ack_bytes[ACKS_MAX * WRITE_LOG_ACK], queue_bytes[QUEUE_MAX];
    requests = ppn_writer(request_bytes, sizeof(request_bytes));
    replies = ppn_writer(reply_bytes, sizeof(reply_bytes));
    acks = ppn_writer(ack_bytes, sizeof(ack_bytes));
    queue = ppn_writer(queue_bytes, sizeof(queue_bytes));
    for (int i = 0; i < WATCHED; i++)
        watched[i] = (struct pollfd){.fd = -1, .events = POLLIN};
    watched[GUEST].fd = LOG_SEND_FD_GUEST;
    watched[DAEMON_LISTENER].fd = LOG_SEND_FD_CONTROL;
    watched[FILTER_LISTENER].fd = LOG_SEND_FD_NBD;
    (void)listen(LOG_SEND_FD_CONTROL, SOMAXCONN); /* so that SO_PEERCRED names this process */
    (void)signal(SIGTERM, SIG_IGN);               /* a guest that shuts down still writes */
    (void)prctl(PR_SET_DUMPABLE, 0); /* a QEMU of the same user must not reach the tunnel */
    unpack_confine_server();
}

int main(int argc, char **argv)
{
    write_through = argc > 1 && strcmp(argv[1], LOG_SEND_WRITE_THROUGH) == 0;
    set_up();
    for (await_events(); watched[GUEST].revents == 0; await_events()) {
        /* If this process has been stalled since the poll, the target may have answered in time. */
        if (watched[TUNNEL].revents & ~POLLOUT || now_ms >= write_log_sender_deadline(&sender))
            read_acks();
        if (watched[DAEMON].revents != 0)
            read_orders();
        if (watched[DAEMON_LISTENER].revents != 0)
            accept_daemon();
        step(); /* a checkpoint gets free space in the window before the writes do */
        serve_filter();
        if (watched[FILTER_LISTENER].revents != 0)
            accept_filter();
        step();
        send_all();
    }
    _Exit(EXIT_SUCCESS); /* LeakSanitizer cannot run in a confined process */
}
