// SPDX-License-Identifier: ISC
#pragma once

/* Checks whether a program on this machine uses a port. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/error.h"

/* EXISTS: a program listens on the port at an address that other machines can reach. The failure
 * names its user. The addresses of the interface `but` are ignored. */
enum ppn_error os_port_check(bool udp, uint16_t port, const char *but,
                             struct ppn_failure *failure) PPN_CHECK;
