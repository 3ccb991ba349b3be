// SPDX-License-Identifier: ISC
#pragma once

/* The input of nft and tc for the VPN. Pure.
 *
 * tc passes the packets of the VPN's interface through the mesh interface, in both directions. So
 * the firewall of VMs, the DNS servers and the web UI treat its devices like all others. */

#include <stddef.h>
#include <stdint.h>

#include "vm/net/vm_address.h"

#define VPN_INTERFACE "ppnvpn"
#define VPN_TABLE     "ppn_vpn" /* an nftables table of the family inet */

enum { VPN_RULES_TEXT = 4096, VPN_TC_TEXT = 1024 };

struct vpn_rules {
    const char *mesh;      /* the name of the mesh interface */
    uint8_t address[16];   /* the floating address; if it is zero, the table is empty */
    uint16_t port;         /* WireGuard's port */
    bool relayed;          /* a relay carries the VPN */
    bool serves;           /* this member is the server */
    struct vm_block block; /* the first addresses of block 0, where the devices are */
};

/* This function and the next return the length of the text. */
size_t vpn_rules_text(const struct vpn_rules *rules, char text[static VPN_RULES_TEXT]);
/* Writes a script for `tc -batch -`, which replaces the rules of any earlier script. */
size_t vpn_tc_text(const struct vpn_rules *rules, char text[static VPN_TC_TEXT]);
