// SPDX-License-Identifier: ISC
#pragma once

/* Serves devices, as a child of ppn-node. It gets a listening socket, and a stream on which each
 * line is the complete table:
 *
 *   {"node":"ant","devices":[{"name":"phone","id":"HEX","right":"look","addresses":["10.0.0.2"]}]}
 *
 * With --tls it gets a second socket, for TLS. The table may then have "https", which is
 * {"root","chain","key"} in PEM, and "http":false. A device may have "needs_tls":true. When a device
 * without it uses TLS, its id is written back as a line. The loop stops when that stream ends. */

#include "web/web_exchange.h"

enum { WEB_DEVICES_LISTEN_FD = 3, WEB_DEVICES_TABLE_FD = 4, WEB_DEVICES_TLS_FD = 5 };

/* `address` is the address that pool.ppn resolves to. Runs the loop. */
enum ppn_error web_devices_serve(struct web_server *server, const char *address, bool tls,
                                 struct ppn_failure *failure) PPN_CHECK;
