// SPDX-License-Identifier: ISC
#pragma once

/* The HTTP server of ppn-web: it accepts connections, asks the gate about each request, keeps the
 * limits, and calls the handler. */

#include "web/web_exchange.h"

/* "Each" is for one device, so that no device locks out the others. The owner may use all. */
enum {
    WEB_CONNECTIONS_MAX = 256,
    WEB_CONNECTIONS_EACH_MAX = 48,
    WEB_CALLS_MAX = 96, /* requests that are passed on, consoles and commands */
    WEB_CALLS_EACH_MAX = 24,
    WEB_COMMANDS_MAX = 8, /* uploads too */
    WEB_COMMANDS_EACH_MAX = 4,
    WEB_IDLE_SECONDS = 60 /* of a browser that sends nothing, or takes nothing of an answer */
};

/* The caller has set the members of `server` up to its gate. Takes over the listening socket. */
enum ppn_error web_server_open(struct web_server *server, int fd,
                               struct ppn_failure *failure) PPN_CHECK;
/* Takes over a listening socket for TLS. It accepts once the loop runs after web_server_set_https,
 * and by then web_server_open must have been called. */
enum ppn_error web_server_open_tls(struct web_server *server, int fd,
                                   struct ppn_failure *failure) PPN_CHECK;
/* `certificates` are as in struct web_server, and are kept by reference. With `only`, connections
 * without TLS get nothing but files, and those that are open end at once. */
void web_server_set_https(struct web_server *server, json_t *certificates, bool only);
/* Ends at once all that a device had open, unless its row stays the same. */
void web_server_set_devices(struct web_server *server, const struct web_visitor *devices,
                            uint32_t count);
void web_server_close(struct web_server *server);
