// SPDX-License-Identifier: ISC
#pragma once

/* WireGuard's mac1, which shows that the sender of an initiation knows the server's public key. Its
 * key is a hash of that public key, and cannot decrypt anything. The relay uses it only to filter
 * floods, and the server's WireGuard checks it again. Pure. */

#include <stdint.h>

enum { WG_MAC1_KEY_SIZE = 32, WG_INITIATION_SIZE = 148 };

void wg_mac1_key(const uint8_t public_key[static 32], uint8_t key[static WG_MAC1_KEY_SIZE]);

/* Fills in the mac1 field, as a device does. */
void wg_mac1_write(const uint8_t key[static WG_MAC1_KEY_SIZE],
                   uint8_t initiation[static WG_INITIATION_SIZE]);
bool wg_mac1_is_valid(const uint8_t key[static WG_MAC1_KEY_SIZE],
                      const uint8_t initiation[static WG_INITIATION_SIZE]);
