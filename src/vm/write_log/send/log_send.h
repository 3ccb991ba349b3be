// SPDX-License-Identifier: ISC
#pragma once

/* ppn-log-send is the sender of write_log.h. There is one for each QEMU, and it ends with that QEMU
 * or by SIGKILL. It needs no privilege, and confines itself.
 *
 * Each message on the control socket is one struct write_log_order or write_log_status. A shorter
 * one is filled with zeros and a longer one is cut. The order that begins a log carries the tunnel
 * as SCM_RIGHTS. A new connection replaces the last, and losing one changes nothing.
 *
 * The filter needs log-sector-size=512, no log-append, and an NBD client without an export name. A
 * log lives only on a filter's first connection, because a request that is repeated on a later one
 * may be the middle of a write. So after a sender was replaced, the filter must be replaced too.
 *
 * The filter adds two buffers to a write, and QEMU hangs or aborts if there are then more than
 * 1,024. The sender cannot prevent that: long writes must be split before they reach the filter. */

/* With this argument each write waits like a flush. QEMU's SATA disk ignores the flag FUA, with
 * which databases on Windows commit, so any of its writes may be a commit. */
#define LOG_SEND_WRITE_THROUGH "--write-through"

enum {
    LOG_SEND_FD_GUEST = 3,   /* a pidfd of QEMU */
    LOG_SEND_FD_CONTROL = 4, /* a listening SOCK_SEQPACKET socket that does not block */
    LOG_SEND_FD_NBD = 5      /* a listening SOCK_STREAM socket that does not block */
};
