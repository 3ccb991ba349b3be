// SPDX-License-Identifier: ISC
#pragma once

/* Identifies one connection of this machine's cable or Wi-Fi: the `link` of address/core/routers.h. */

#include "os/os_net.h"

/* Returns 0 if there is no link. `boot` is a hash of the kernel's boot id. `interface` is the last
 * one that led to a router, or "" if none has since the daemon started. In that case the link
 * `stored` is returned if it is still connected, and otherwise that of the first cable or Wi-Fi. */
uint64_t lan_link_read(uint64_t boot, const char *interface, uint64_t stored);
