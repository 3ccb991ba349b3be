// SPDX-License-Identifier: ISC
#pragma once

/* Decides whether a host that consists of numbers means what people read. Printers and NAS devices
 * show addresses like 192.168.001.050, which the C library, curl and ssh read as octal. They also
 * accept hexadecimal numbers, and fewer than four.
 *
 * `text` is a host, [USER@]HOST[:PORT][/PATH], or a URL. Names and IPv6 addresses always pass. A
 * failure is INVALID, and quotes only the host, because the rest of a URL may be a secret. */

#include "lib/base/error.h"

/* For new input: an IPv4 address must be four decimal numbers without leading zeros. */
enum ppn_error ppn_host_check(const char *text, struct ppn_failure *failure);

/* For a host that an older release may have stored; call it before connecting. It fails only if a
 * leading zero changes the address, so 10.0.0.005 keeps working and 10.0.0.011 does not. */
enum ppn_error ppn_host_check_stored(const char *text, struct ppn_failure *failure);
