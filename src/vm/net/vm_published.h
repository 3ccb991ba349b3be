// SPDX-License-Identifier: ISC
#pragma once

/* Firewall rules for published ports. This machine accepts connections and forwards them to a VM,
 * here or through the mesh. It also lets in connections that other machines forward to its VMs.
 *
 * The ports are elements of maps in the nftables table of VMs, so the number of rules does not grow
 * with them. Without a published port there are no such rules. A VM here sees the address of its
 * client; a VM elsewhere sees the address of this machine. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/slice.h"
#include "vm/net/vm_address.h"

enum {
    VM_PUBLISHED_MAX = 128,
    VM_PUBLISHED_TEXT = VM_PUBLISHED_MAX * 256 + 4096 /* the longest text of the rules */
};

struct vm_published {
    uint8_t ipv4[16], ipv6[16]; /* of the VM; zero: none */
    uint16_t port, vm_port;
    bool udp;
    bool proxied; /* a program of this machine connects to the VM; no port of the machine answers */
    /* The block of the other machine that answers for a VM here. Zero: this machine answers. */
    struct vm_block from;
    uint8_t address[16]; /* a LAN address, only for that LAN; zero: all own addresses */
    uint8_t address_bits;
};
