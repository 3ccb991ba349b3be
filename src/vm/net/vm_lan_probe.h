// SPDX-License-Identifier: ISC
#pragma once

/* Learns a guest's IPv4 address on the LAN, and evaluates whether the LAN can reach it there. Pure.
 *
 * Each round asks the guest for its address by ARP. While the guest answers, its interface also
 * asks the router and other members, whose replies take the path of every client's packets. Time is
 * counted in rounds, so a machine that stalls raises no alarm.
 *
 *   the guest uses an address           it is adopted and announced, unless the current one answers
 *   the guest misses 3 rounds           every address of the network is probed in turn
 *   it is silent for 30 s; 5 minutes    the address is dropped (UNKNOWN); NO_ADDRESS
 *   the LAN leaves 30 s unanswered      UNREACHABLE, until the next reply
 *
 * On a VLAN the machine knows neither the network nor its router. There, any other device that
 * replies is a witness, and the addresses near the guest's are asked in turn while none does.
 *
 * Addresses are numbers, and 0 means no address. All zeros is the state of a new interface. */

#include "lib/model/guest_report.h"

enum {
    VM_LAN_ROUND_MS = 2000, /* Linux ignores an announcement within a second of the one before */
    VM_LAN_SEARCH_ROUNDS = 3,
    VM_LAN_ASK_ROUNDS = 5, /* rounds between two queries to a LAN that answers */
    VM_LAN_SILENT_ROUNDS = 15,
    VM_LAN_NO_ADDRESS_ROUNDS = 150,
    VM_LAN_ANNOUNCEMENTS = 4, /* Wi-Fi loses broadcasts */
    VM_LAN_NEAR_ADDRESSES = 1024,
    VM_LAN_SEARCH_ADDRESSES = 32 /* per round; the probes queue up while the guest boots */
};

struct vm_lan_probe {
    uint32_t address;
    /* the address that the guest requested by DHCP, or had last */
    uint32_t expected;
    uint32_t guest_silent, lan_silent; /* counted in rounds */
    uint32_t announcements;            /* how many are left to send */
    bool reached;                      /* the LAN has answered this address */
    uint32_t witness;                  /* another device on the guest's VLAN */
};

struct vm_lan_round {
    bool search, announce, ask_lan;
    bool search_witness;
};

/* Call it when the guest has used an address that it is allowed to have. */
void vm_lan_probe_guest(struct vm_lan_probe *probe, uint32_t address);
/* Call it when the LAN has replied to the guest's address. */
void vm_lan_probe_reply(struct vm_lan_probe *probe);
/* Call it when another device on the guest's VLAN has used its address. */
void vm_lan_probe_witness(struct vm_lan_probe *probe, uint32_t address);
void vm_lan_probe_drop(struct vm_lan_probe *probe);
struct vm_lan_round vm_lan_probe_round(struct vm_lan_probe *probe);
struct ppn_lan_status vm_lan_probe_status(const struct vm_lan_probe *probe);

/* Whether a device on a network that is not known could have this address. A link-local address
 * does not count, because it means that DHCP has failed. */
bool vm_lan_probe_is_plausible(uint32_t address);
/* Enumerates the VM_LAN_NEAR_ADDRESSES around an address, those of the smallest network first. */
uint32_t vm_lan_probe_near(uint32_t address, uint32_t step);
