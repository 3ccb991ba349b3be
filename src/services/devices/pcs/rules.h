// SPDX-License-Identifier: ISC
#pragma once

/* The nftables table that forwards people's devices to office PCs. Pure. */

#include "lib/os/os_net.h"
#include "services/devices/pcs/pcs.h"
#include "vm/net/vm_people_rules.h"

#define PCS_TABLE "ppn_pcs" /* of the family inet */

enum {
    /* The kernel stops forwarding this long after a load, because only ppn-node notices another LAN
     * or a withdrawn grant. A restart or an upgrade must fit between the two times. */
    PCS_LEASE_S = 300,
    PCS_RENEWAL_S = 60,
    PCS_RULES_TEXT = PCS_MAX * (VM_PEOPLE_DEVICES_MAX * (PC_ADDRESS_TEXT + 1) + 1536) + 2048
};

struct pcs_rules {
    const char *mesh; /* the name of the mesh interface */
    char lan[OS_INTERFACE_NAME_MAX + 1];
    uint32_t block;    /* see pcs_block */
    uint32_t renewals; /* a new value changes the text, which causes a load */
    struct pc_list pcs;
    uint64_t online; /* a bit for each index in `pcs` */
    uint32_t device_count;
    struct pcs_device {
        uint32_t address;
        uint64_t granted; /* likewise */
    } devices[VM_PEOPLE_DEVICES_MAX];
};

/* Returns the length of the text. */
size_t pcs_rules_text(const struct pcs_rules *rules, char text[static PCS_RULES_TEXT]);
