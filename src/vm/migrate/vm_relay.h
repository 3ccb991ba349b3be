// SPDX-License-Identifier: ISC
#pragma once

/* Carries bytes both ways between two sockets, until either ends.
 *
 * The mirror of a disk goes through it at both machines. At the target, QEMU's NBD server takes only
 * a socket that listens. At the source, QEMU must not wait for a silent peer after ppn-node has
 * died: the connection dies with it. */

#include <stdint.h>

struct os_loop;
struct vm_relay;

/* Takes both sockets, also when it fails with NULL. */
struct vm_relay *vm_relay_open(struct os_loop *loop, int first_fd, int second_fd);
/* NULL is allowed. */
void vm_relay_close(struct vm_relay *relay);
/* Delivered so far, in both directions. */
uint64_t vm_relay_bytes(const struct vm_relay *relay);

/* Sets a TCP socket to send at once, to time out on a silent peer, and to queue little, since what
 * is queued is sent while the guest is paused. Other kinds of socket stay as they are. */
void vm_relay_tune(int fd);
