// SPDX-License-Identifier: ISC
#pragma once

/* The kernel's table of neighbours. */

#include <stdint.h>

/* Looks up the hardware address of a neighbour, without waiting. `address` is IPv6 or IPv4-mapped.
 * If the kernel has no entry, this makes the kernel resolve the address and returns false, so a
 * later call may succeed. */
bool os_neighbour_mac(const char *interface, const uint8_t address[static 16],
                      uint8_t mac[static 6]);

/* Makes the kernel check its entry if that is old, as it does when a packet is sent there. */
void os_neighbour_verify(const char *interface, const uint8_t address[static 16]);
