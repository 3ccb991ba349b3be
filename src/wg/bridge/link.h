// SPDX-License-Identifier: ISC
#pragma once

/* One TLS connection between two bridges. It sends and receives frames. Both ends use it; it does
 * not check permissions. */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/model/facts.h"
#include "lib/os/os_loop.h"
#include "wg/bridge/frame.h"
#include "wg/bridge/tls.h"

struct link;

/* The owner may call link_close in any callback. After on_close the link frees itself. */
struct link_handler {
    void (*on_open)(void *context);
    void (*on_frame)(void *context, const struct bridge_frame *frame);
    void (*on_close)(void *context, const char *text);
};

/* Takes ownership of the socket, even on failure. */
enum ppn_error link_accept(struct os_loop *loop, const struct tls_context *tls, int fd,
                           const struct link_handler *handler, void *context, struct link **link,
                           struct ppn_failure *failure) PPN_CHECK;
enum ppn_error link_connect(struct os_loop *loop, const struct tls_context *tls,
                            const struct ppn_endpoint *to, const struct link_handler *handler,
                            void *context, struct link **link,
                            struct ppn_failure *failure) PPN_CHECK;
/* No callback follows. NULL is allowed. */
void link_close(struct link *link);

/* False: the datagram was dropped. Too much is waiting, the handshake is not done, or it is too
 * long. */
bool link_send(struct link *link, uint16_t port, struct ppn_slice datagram);
