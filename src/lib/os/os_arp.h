// SPDX-License-Identifier: ISC
#pragma once

/* Proxy ARP: this machine answers ARP requests for an IPv4 address of the LAN that is not on its
 * interfaces. The answers stop when the process ends, so that another machine can take the address
 * over. Needs CAP_NET_RAW. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/os/os_loop.h"

struct os_arp;

/* Announces the address and answers for it, but only while no other machine claims it. For a free
 * address this begins within a second. All addresses are IPv4-mapped. */
enum ppn_error os_arp_hold(struct os_loop *loop, const char *interface,
                           const uint8_t address[static 16], struct os_arp **arp,
                           struct ppn_failure *failure) PPN_CHECK;

/* Announces the address again. Another machine may have answered for it meanwhile, and may still be
 * in the ARP caches of the LAN. */
void os_arp_announce(struct os_arp *arp);

/* Whether another machine has the address. Then this machine does not answer for it. */
bool os_arp_is_taken(const struct os_arp *arp);

/* Whether this process holds the address, which is a number, on any interface. */
bool os_arp_is_held(uint32_t address);

/* Asks three times whether somebody has the address; done is called once, within a second. */
typedef void os_arp_done_fn(void *context, bool taken);
enum ppn_error os_arp_probe(struct os_loop *loop, const char *interface,
                            const uint8_t address[static 16], os_arp_done_fn *done, void *context,
                            struct os_arp **arp, struct ppn_failure *failure) PPN_CHECK;

/* Closes a hold or a probe. It is needed after `done`, too. NULL is allowed. */
void os_arp_close(struct os_arp *arp);
