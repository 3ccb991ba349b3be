// SPDX-License-Identifier: ISC
#pragma once

/* The network's range of IPv4 addresses for guests, and the networks of this machine. Pure. */

#include "pool/admission/blocks.h"
#include "lib/base/error.h"
#include "lib/os/os_net.h"

enum { NODE_RANGE_TEXT = 20 }; /* "198.18.0.0/15" and NUL, with room */

/* Parses a range such as "10.64.0.0/10". INVALID if a pool may not use it. */
enum ppn_error node_guest_range_parse(const char *text, struct admission_range *range,
                                      struct ppn_failure *failure) PPN_CHECK;
void node_guest_range_text(const struct admission_range *range, char text[static NODE_RANGE_TEXT]);

/* CONFLICT if an address in the range belongs to one of these networks. The failure names the
 * interface. Networks of the mesh interface and of the interfaces to VMs do not count, nor routes
 * that are so large that they lead to the internet. */
enum ppn_error node_guest_range_fits(const struct admission_range *range,
                                     const struct os_net_networks *networks,
                                     const char *mesh_interface,
                                     struct ppn_failure *failure) PPN_CHECK;

/* The range of a new pool: a /15 in 10.0.0.0/8 that fits these networks, and that common software
 * does not use. `chance` is a random number. If none fits: admission_range_usual. */
struct admission_range node_guest_range_choose(const struct os_net_networks *networks,
                                               const char *mesh_interface, uint64_t chance);

/* VPNs and clouds route all of 10.0.0.0/8, and use little of it. A pool cannot change its range, so
 * a small range wins over such a network: this leaves only the address that is needed of it. */
void node_guest_range_narrow(const struct admission_range *range, struct os_net_networks *networks);
