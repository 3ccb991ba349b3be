// SPDX-License-Identifier: ISC
#pragma once

/* Addresses of machines: HOST, HOST:PORT, [ADDR]:PORT, or a bare IPv6 address. Nothing is looked
 * up. */

#include <stdint.h>

#include "lib/base/error.h"

enum { INPUT_HOST_MAX = 255 };

/* Parses a port from 1 to 65535. On failure, *port is unchanged. */
bool input_port(const char *text, uint16_t *port);

/* Splits an address into host and port, or returns INVALID. *port is 0 if the text has none. */
enum ppn_error input_address(const char *text, char host[static INPUT_HOST_MAX + 1], uint16_t *port,
                             struct ppn_failure *failure) PPN_CHECK;

/* Checks a host that input_address returned. Fails with INVALID if the host resembles an IP address
 * but PPN never connects to it. Fails with CONFLICT if it is unusual but works, as 10.1 and
 * 10.0.0.001 do (lib/base/host.h). */
enum ppn_error input_address_plausible(const char *host, struct ppn_failure *failure) PPN_CHECK;
