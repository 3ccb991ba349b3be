// SPDX-License-Identifier: ISC
#pragma once

/* Terminates TLS for the HTTP server, with OpenSSL. Each accepted connection is joined to a socket
 * pair, whose other end the server gets together with the browser's address. So the server's limits
 * and timeouts cover the handshake too, and a new certificate interrupts no connection. */

#include <sys/socket.h>

#include "lib/os/os_loop.h"

struct web_tls;

struct web_tls_config {
    struct os_loop *loop;
    int listener; /* owned by web_tls from now on */
    /* Receives the plain-text end, and owns it from then on. Returns false if it has refused the
     * connection and closed that end. */
    bool (*accepted)(void *context, int plain, int tcp, const struct sockaddr *from,
                     socklen_t size);
    void *context;
    /* These limits are needed here too: the server counts a connection only until it closes its own
     * end, but a browser may be slow to read the rest. */
    uint32_t connections_max, connections_each_max;
};

/* Returns NULL if memory runs out. Connections wait until the first web_tls_set_certificate. */
struct web_tls *web_tls_open(const struct web_tls_config *config);
/* The chain and the key are PEM, and apply to later connections. If they are empty or unusable,
 * this returns false, and later connections are closed at once. */
bool web_tls_set_certificate(struct web_tls *tls, const char *chain, const char *key);
/* NULL is allowed. */
void web_tls_close(struct web_tls *tls);
