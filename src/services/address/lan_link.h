// SPDX-License-Identifier: ISC
#pragma once

/* Identifies one connection of this machine's cable or Wi-Fi: the `link` of services/address/core/routers.h. */

#include "lib/os/os_net.h"

/* Returns 0 if there is no link. `boot` is a hash of the kernel's boot id. `interface` is the last
 * one that led to a router, or "" if none has since the daemon started. If it is not connected, the
 * link `stored` is returned if that still is, and otherwise that of os_net_guess_lan_address. */
uint64_t lan_link_read(uint64_t boot, const char *interface, uint64_t stored);
