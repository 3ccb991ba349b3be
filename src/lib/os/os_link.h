// SPDX-License-Identifier: ISC
#pragma once

/* A packet socket on one Ethernet interface, for the packets by which a machine gets and confirms
 * its addresses: DHCP requests, ARP replies and neighbour advertisements. The kernel filters out
 * all others. It binds no port, and bypasses the machine's firewall in both directions.
 *
 * The sender is not trusted: beyond OS_LINK_PACKETS_PER_S its packets wait, or are dropped. */

#include <stdint.h>

#include "lib/base/error.h"
#include "lib/base/slice.h"
#include "lib/os/os_loop.h"

enum { OS_LINK_PACKETS_PER_S = 32, OS_LINK_PACKET_MAX = 1500 };
enum { OS_LINK_IPV4 = 0x0800, OS_LINK_ARP = 0x0806, OS_LINK_IPV6 = 0x86dd }; /* protocols */

struct os_link;

/* The packet has no Ethernet header, and is borrowed. The function must not close the link. */
typedef void os_link_fn(void *context, uint16_t protocol, const uint8_t from[static 6],
                        struct ppn_slice packet);

/* The interface may be down. Once it is deleted, the link stays silent. */
enum ppn_error os_link_open(struct os_loop *loop, uint32_t interface_index, os_link_fn *fn,
                            void *context, struct os_link **link) PPN_CHECK;
/* Sets whether the link also receives ARP requests. Returns false on failure. */
bool os_link_hear_requests(struct os_link *link, bool wanted);
/* NULL is allowed. */
void os_link_close(struct os_link *link);

/* Gets the interface's current MAC address. Returns false if the interface no longer exists. */
bool os_link_mac(const struct os_link *link, uint8_t mac[static 6]);
/* A packet that cannot be sent is lost, as on a cable. */
void os_link_send(const struct os_link *link, uint16_t protocol, const uint8_t to[static 6],
                  struct ppn_slice packet);
