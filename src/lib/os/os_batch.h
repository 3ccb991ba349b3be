// SPDX-License-Identifier: ISC
#pragma once

/* Forwards packets between many UDP sockets, for a relay. One system call reads or sends a whole
 * batch. If the kernel supports it, several packets of one flow are handled as one (UDP_GRO for
 * input, UDP_SEGMENT for output). All sockets share one set of buffers. There is no queue: a packet
 * that the kernel does not take at once is dropped and counted. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/model/facts.h"
#include "lib/base/slice.h"
#include "lib/os/os_loop.h"

enum {
    OS_BATCH_PACKETS = 64,  /* read or sent by one call; each may hold many segments */
    OS_BATCH_BYTES = 65536, /* the largest size of one such packet */
    OS_BATCH_SOCKETS_MAX = 1025,
    OS_BATCH_ROUNDS = 4 /* reads of one socket before others get their turn */
};

struct os_batch;

/* An address of this machine, IPv4 mapped. All zero: the kernel chooses by its routes. A machine
 * with several addresses must answer from the address that received the request, because routers
 * and firewalls drop other answers. */
struct os_batch_own {
    uint8_t address[16];
};

/* One or more datagrams of one sender, one after the other. Each is `segment` bytes long; the last
 * one may be shorter. For a single datagram, `segment` is its size. */
struct os_batch_packet {
    uint32_t socket; /* as numbered by os_batch_listen */
    struct ppn_endpoint from;
    struct os_batch_own own; /* the address of this machine that it was sent to */
    struct ppn_slice bytes;  /* lives until the callback's batch was sent */
    uint16_t segment;
};

typedef void os_batch_fn(void *context, const struct os_batch_packet *packet);

/* The batch and its sockets live until the process ends. */
enum ppn_error os_batch_open(struct os_loop *loop, os_batch_fn *on_packet, void *context,
                             struct os_batch **batch, struct ppn_failure *failure) PPN_CHECK;

/* Sockets are numbered 0, 1, ... in the order of these calls. EXISTS: the port is taken. */
enum ppn_error os_batch_listen(struct os_batch *batch, uint16_t port,
                               struct ppn_failure *failure) PPN_CHECK;

/* Forwards a received packet from `socket`, at the end of this batch of reads. The packet is not
 * sent if `own` and `to` differ in their family, or if this machine no longer has the address
 * `own`. Call it only inside on_packet, with the packet or some of its segments. */
void os_batch_forward(struct os_batch *batch, const struct os_batch_packet *packet, uint32_t socket,
                      const struct ppn_endpoint *to, const struct os_batch_own *own);

/* Sends one datagram now. False when the system did not take it. */
bool os_batch_answer(struct os_batch *batch, uint32_t socket, const struct ppn_endpoint *to,
                     const struct os_batch_own *own, struct ppn_slice datagram);

/* The number of datagrams that the system did not take. */
uint64_t os_batch_send_failed(const struct os_batch *batch);
