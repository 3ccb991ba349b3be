// SPDX-License-Identifier: ISC
#pragma once

/* Chooses which of several machines answers for an address of a LAN. Each machine computes that
 * from gossip and asks nobody. If two disagree for a moment, that does no harm, because both
 * send connections to the same VM. Pure. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/model/facts.h"
#include "lib/base/id.h"

struct node_lan {
    uint8_t address[16]; /* IPv4 mapped */
    uint8_t bits;
};

bool node_lan_has(const struct node_lan *lan, const uint8_t address[static 16]);
/* Whether a machine has an address in the LAN of `host`. Many homes have the same prefix, so two
 * machines with different public addresses count as being in different LANs. */
bool node_lan_in(const struct node_lan *lan, const struct ppn_profile *machine,
                 const struct ppn_profile *host);
/* Whether the public address of the machine's router is known. */
bool node_lan_is_placed(const struct node_lan *lan, const struct ppn_profile *machine);
/* Among the machines that can answer, the one with the lowest rank answers. */
uint64_t node_lan_rank(const struct node_lan *lan, const struct ppn_node_id *machine);
/* The address for a VM at try number `tries`. It is in the last quarter of the prefix, which DHCP
 * servers seldom use. False: the prefix is too small. */
bool node_lan_choice(struct node_lan *lan, const struct ppn_request_id *vm, uint32_t tries);
