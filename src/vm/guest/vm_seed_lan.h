// SPDX-License-Identifier: ISC
#pragma once

/* Updates the seed of a VM whose LAN interface has been added, removed or given another MAC address.
 * The instance id and the user data stay, so no step of the first boot runs again. Pure.
 *
 * A sealed VM starts only with a MAC address that its seed names, because its record can be forged
 * and its seed cannot. So a new address enters such a seed only through `approved`. The same
 * holds for the VLAN, of which the seed names only the one for the next start, and for passing
 * the guest's own VLAN tags. */

#include <jansson.h>

#include "lib/base/slice.h"
#include "vm/net/vm_address.h"

struct vm_seed_lan {
    struct vm_address address; /* the address that the guest has, or starts with */
    bool sealed;
    bool has_approved;
    /* the address that was just requested; zeros for no interface */
    uint8_t approved[PPN_MAC_SIZE];
    bool sets_vlan;
    uint16_t vlan;
    bool sets_tags, drops_tags;
};

/* Fills `image` (VM_FAT_BYTES), which equals `old` if there is nothing to update. An update drops
 * the UEFI loader (vm_fat_set_loader). Fails with INVALID if PPN did not write `old`. */
enum ppn_error vm_seed_update_lan(struct ppn_slice old, const struct vm_seed_lan *lan,
                                  uint8_t *image) PPN_CHECK;

/* Whether the seed configures or approves the LAN interface that `address` has. */
bool vm_seed_allows_lan(struct ppn_slice image, const struct vm_address *address);

/* Whether the guest may start on this VLAN, or on the untagged LAN if it is 0. */
bool vm_seed_allows_vlan(struct ppn_slice image, uint16_t vlan);

/* Whether the guest's own VLAN tags must be dropped. The seeds of older releases do not say so. */
bool vm_seed_drops_tags(struct ppn_slice image);
#define VM_SEED_TAGS_FILE "ppn-tags"
#define VM_SEED_TAGS_DROP "drop"

/* Only the seed of a VM on a VLAN has this file, which holds the ID in decimal. */
#define VM_SEED_VLAN_FILE "ppn-vlan"
enum { VM_SEED_VLAN_TEXT = sizeof("65535") };
void vm_seed_vlan_text(uint16_t vlan, char text[static VM_SEED_VLAN_TEXT]);

/* Returns the only part of the vendor data that depends on the LAN interface. VM_SEED_REPAIR_MARK
 * is a text that occurs only in this part, including in the seeds of earlier releases. */
json_t *vm_seed_network_repair(const struct vm_address *address);
#define VM_SEED_REPAIR_MARK "card=$(grep -l"
