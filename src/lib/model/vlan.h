// SPDX-License-Identifier: ISC
#pragma once

/* The VLANs that a machine's Ethernet cable carries (docs/internals/vlans.md).
 *
 * PPN cannot detect them, so the owner declares them. They are the machine's label "vlans", such as
 * "20+30", because every release stores labels and has space for them in its profile. */

#include <stdint.h>

#include "lib/model/facts.h"

#define PPN_VLANS_LABEL "vlans"

enum { PPN_VLAN_ID_MAX = 4094, PPN_VLANS_MAX = 12, PPN_VLANS_TEXT = PPN_LABEL_VALUE_MAX + 1 };

/* The IDs are in ascending order, and each is there once. */
struct ppn_vlans {
    uint32_t count;
    uint16_t ids[PPN_VLANS_MAX];
};

bool ppn_vlans_has(const struct ppn_vlans *vlans, uint64_t id);
/* Returns false, and leaves the set unchanged, if the ID is out of range or does not fit. */
bool ppn_vlans_add(struct ppn_vlans *vlans, uint64_t id);

/* Returns no VLANs unless the whole text is a list of IDs with '+' between them. */
struct ppn_vlans ppn_vlans_parse(const char *text);
void ppn_vlans_text(const struct ppn_vlans *vlans, char text[static PPN_VLANS_TEXT]);

/* The VLANs that are declared for the machine, even while it has no cable. */
struct ppn_vlans ppn_profile_vlans(const struct ppn_profile *profile);

/* Whether the machine can connect a LAN interface to this VLAN now. It needs the feature, a cable
 * and the declaration. */
bool ppn_profile_carries_vlan(const struct ppn_profile *profile, uint16_t id);
