// SPDX-License-Identifier: ISC
#pragma once

/* The firewall rules for the devices of people. They only restrict what other devices may do, and
 * exist only while the pool has such a device. Pure.
 *
 * Both the VM's machine and the one where the tunnel ends check each packet by its addresses alone.
 * So open connections end when a grant is withdrawn, even if only one of the two machines knows
 * that. */

#include "lib/base/slice.h"
#include "vm/net/vm_rules.h"

enum {
    /* The limit for one machine. Each device has a number in that machine's block, or in the first
     * block, which is the VPN's. */
    VM_PEOPLE_DEVICES_MAX = 2 * (254 - VM_NUMBER_LAST),
    VM_PEOPLE_DNS_PORT_FIRST = 256,
    VM_PEOPLE_DNS_PORT_LAST = VM_PEOPLE_DNS_PORT_FIRST + VM_PEOPLE_DEVICES_MAX - 1,
    VM_PEOPLE_RULES_TEXT =
        VM_GRANTS_MAX * 120 + VM_DEVICES_MAX * 60 + VM_PEOPLE_DEVICES_MAX * 400 + 2048
};

/* The port of the DNS server that knows only the VMs of the device with this address. */
uint16_t vm_people_dns_port(const uint8_t range4[static 16], const uint8_t address[static 16]);

/* Sets and chains, for the table. */
void vm_people_chains(const struct vm_rules *rules, struct ppn_writer *text);

/* Rules for the input chain, before those for other devices. */
void vm_people_input(const struct vm_rules *rules, struct ppn_writer *text);
