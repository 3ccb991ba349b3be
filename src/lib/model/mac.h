// SPDX-License-Identifier: ISC
#pragma once

/* MAC addresses, and the one that a VM has on the LAN. */

#include "lib/model/vm.h"

#define PPN_MAC_RULE                                                                               \
    "a MAC address looks like 00:50:56:12:ab:cd; it cannot be all zeros, and its first byte must " \
    "be even, because an odd one means multicast"

/* Accepts 00:50:56:12:ab:cd, 00-50-56-12-AB-CD, 0050.5612.abcd and 00505612ABCD. Returns false, and
 * zeros, for anything else and for an address that no interface can have. */
bool ppn_mac_parse(const char *text, uint8_t mac[static PPN_MAC_SIZE]);
bool ppn_mac_valid(const char *text);

/* Writes lower-case digits with colons, or "" for zeros. */
void ppn_mac_text(const uint8_t mac[static PPN_MAC_SIZE], char text[static PPN_MAC_TEXT]);

/* Writes the address that the VM gets at its next start. Unless an address was chosen, it is
 * derived from the VM's hardware id. Writes zeros if the VM has no LAN interface. */
void ppn_vm_lan_mac(const struct ppn_request_id *id, const struct ppn_demand *demand,
                    uint8_t mac[static PPN_MAC_SIZE]);
