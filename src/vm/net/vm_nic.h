// SPDX-License-Identifier: ISC
#pragma once

/* The host's end of VMs' network cards. Each running VM has a tap, and the node routes: there is no
 * bridge. A guest has its addresses from its seed, or by DHCP (vm_link.h). On every node the host's
 * end is the first address of the guests' range, and fe80::1. The tap answers ARP for all other
 * guests (proxy ARP), and has a route and a permanent neighbour entry for its own one.
 *
 * One nftables table holds all rules except the ARP rule, which needs a table of its own family. A
 * guest may send only with its own card and addresses. It reaches the internet (IPv4), and the
 * guests of its group on the owner's machines. The destination machine enforces this; the source
 * machine also rejects forbidden packets at once. It reaches no port of any node but DNS
 * (node/reach/names.h), and no private, shared, link-local or multicast range. The owner's machines
 * reach it, too. Guests of a rented machine reach the internet alone. On the internet a guest uses
 * the address of its node. A guest's filter (vm_filter.h) can open parts of the LAN and close the
 * internet. Its tap is down whenever the kernel's rules allow more than that filter.
 *
 * A device whose tunnel ends here reaches the guests on the owner's machines, the page if it has a
 * right, and nothing else. A person's device reaches only her guests (vm_people_rules.h).
 * Nobody opens a connection to it.
 *
 * Forwarding is switched on only while there is a VM with a network, or such a device. For IPv4
 * that is on the taps and on a few more interfaces alone (vm_uplink.h), for IPv6 see vm_forward6.h.
 *
 * A tap lives as long as a process holds it, which after the start is QEMU alone. So no crash
 * leaves a tap behind.
 *
 * Other software on the host changes all this: `systemctl restart nftables` flushes the rules,
 * NetworkManager takes addresses and routes away, sysctl ends the forwarding. The kernel reports
 * each change (netlink), and PPN repairs it at once, or with a delay if it repeats. While the rules
 * are missing every tap is down, so that no guest gets free access to this machine and its LAN. The
 * taps are down 0 to 6 ms after the flush, and the network is back after 30 to 80 ms (measured by
 * tests/chaos/firewall on 2 busy cores; 0 of 900 packets passed meanwhile). Nothing is repaired
 * while ppn-node is stopped; it repairs everything when it starts.
 *
 * Rules of other programs can drop the packets of guests to the internet or to the DNS server here,
 * and no rule of ours can overrule that in nftables: a packet passes only if every table accepts
 * it. Docker drops them as a side effect and has a chain for the rules of others: PPN adds two
 * rules there. PPN changes no other firewall; it tells people which rule to add. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/model/guest_report.h"
#include "lib/base/limits.h"
#include "lib/os/os_loop.h"
#include "vm/net/vm_lan_state.h"
#include "vm/net/vm_link.h"
#include "vm/net/vm_people_rules.h"
#include "vm/net/vm_pool.h"
#include "vm/net/vm_published.h"
#include "vm/net/vm_rules.h"

struct vm_nic;

/* Loads the rules in the next turn of the loop, and again whenever they change, somebody removes
 * them, or it failed (os_nft_table.h); on_settled comes from the loop each time. */
enum ppn_error vm_nic_open(struct os_loop *loop, os_fn *on_settled, void *context,
                           struct vm_nic **nic, struct ppn_failure *failure) PPN_CHECK;
/* Leaves taps and rules as they are: VMs go on. NULL is allowed. */
void vm_nic_close(struct vm_nic *nic);

/* Why VMs have no network or no internet. "": no problem is known. */
const char *vm_nic_problem(const struct vm_nic *nic);

/* Which addresses belong to which machine; NULL: this one is no member. Copied. */
enum ppn_error vm_nic_pool(struct vm_nic *nic, const struct vm_pool *pool) PPN_CHECK;

/* Sets the VMs that share a group with VMs here, without the default group; at most VM_PAIRS_MAX.
 * Copied. */
enum ppn_error vm_nic_pairs(struct vm_nic *nic, const struct vm_pair *pairs,
                            uint32_t count) PPN_CHECK;

/* Sets the guests that the devices of people reach, with the device as `other`; at most
 * VM_GRANTS_MAX. Copied. */
void vm_nic_grants(struct vm_nic *nic, const struct vm_pair *grants, uint32_t count);

/* Sets the guests whose number does not fit their group (vm_address.h); at most VM_REGROUPED_MAX.
 * Copied. */
enum ppn_error vm_nic_regrouped(struct vm_nic *nic, const struct vm_block *guests,
                                uint32_t count) PPN_CHECK;

/* Sets the guests whose block misleads about their place. Copied. `on_loaded` comes from the loop
 * after each load of the rules; NULL: nobody waits. */
void vm_nic_crossings(struct vm_nic *nic, const struct vm_crossings *crossings, os_fn *on_loaded,
                      void *context);
/* Whether the kernel has those of the last call, or has no rules for VMs that could trust anybody. */
bool vm_nic_crossings_loaded(const struct vm_nic *nic);

/* The guest that runs, or is about to, in this slot. Both are copied. When the call returns, the
 * guest has no access that `firewall` forbids. */
void vm_nic_guest(struct vm_nic *nic, uint32_t slot, const struct vm_address *address,
                  const struct ppn_firewall *firewall);
void vm_nic_no_guest(struct vm_nic *nic, uint32_t slot);

/* Sets the addresses that no outbound rule opens. Copied. No rule applies before the first call. */
void vm_nic_pool_addresses(struct vm_nic *nic, const struct vm_pool_addresses *addresses);
/* The router of this machine's LAN now (vm_router.h), or "". Valid until the loop's next turn. */
const char *vm_nic_router(struct vm_nic *nic);
enum ppn_outbound_state vm_nic_outbound_state(const struct vm_nic *nic, uint32_t slot);

/* The QEMU of this slot holds a guest that runs on another machine: it is still arriving, or it has
 * left. Its rules are loaded, but its cards are down, so that this machine sends its packets into
 * the mesh. Set it before vm_nic_attach. When the call returns with false, the cards work. */
void vm_nic_away(struct vm_nic *nic, uint32_t slot, bool away);

/* Closes the ports of a guest on both its cards, or opens them again. It then keeps only the
 * connections that it opens itself, and those of this machine's programs in the group `command_gid`.
 * This is not stored, so set it again before the loop's first turn. */
void vm_nic_close_ports(struct vm_nic *nic, uint32_t slot, bool closed, uint32_t command_gid);
/* Whether they are closed in the kernel. */
bool vm_nic_ports_closed(const struct vm_nic *nic, uint32_t slot);

/* The MAC address that the guest knows for its gateway. A guest that moves while it runs must find
 * the same one on its new tap; on taps of release 0.2.0 it is random. False: there is no tap. */
bool vm_nic_gateway_mac(const struct vm_nic *nic, uint32_t slot, uint8_t mac[static 6]);
bool vm_nic_set_gateway_mac(struct vm_nic *nic, uint32_t slot, const uint8_t mac[static 6]);

/* Connections to the IPv6 address of such a guest are refused, so that clients turn to IPv4 at
 * once. */
void vm_nic_ipv4_only(struct vm_nic *nic, uint32_t slot, bool ipv4_only);

/* Call it before the loop's next turn. Copied. */
void vm_nic_listen(struct vm_nic *nic, const struct vm_link_hooks *hooks);
/* As vm_links_probe. */
void vm_nic_probe(struct vm_nic *nic, uint32_t slot);

/* Sets the published ports that this machine answers, or that other machines forward to its VMs.
 * Copied; at most VM_PUBLISHED_MAX, each port and address once. */
enum ppn_error vm_nic_publish(struct vm_nic *nic, const struct vm_published *published,
                              uint32_t count) PPN_CHECK;

/* Opens the tap of this slot. It is up while the rules are loaded. The caller owns the descriptor.
 * BUSY: the rules are being loaded for the first time, wait for on_settled. Anything else: the VM
 * starts without a network card. */
enum ppn_error vm_nic_attach(struct vm_nic *nic, uint32_t slot, int *tap_fd,
                             struct ppn_failure *failure) PPN_CHECK;

/* What is known of the guest's card in the LAN; zeros if it has none. */
struct ppn_lan_status vm_nic_lan_status(const struct vm_nic *nic, uint32_t slot);
/* Sets the addresses of other members that must be reachable in the LAN; 0: none. Copied. */
void vm_nic_lan_peers(struct vm_nic *nic, const uint32_t peers[static VM_LAN_PEERS_MAX]);
/* Sets the VLANs that this machine's cable carries. Guests on any other VLAN are disconnected. */
void vm_nic_lan_vlans(struct vm_nic *nic, const struct ppn_vlans *vlans);
/* Sets whether the guest may send and receive frames with VLAN tags on the untagged LAN. */
void vm_nic_lan_tags(struct vm_nic *nic, uint32_t slot, bool pass);
/* Sets the function that is asked before any LAN interface is connected, or stays connected. It
 * is also called before the first port is published. */
void vm_nic_lan_guard(struct vm_nic *nic, vm_lan_guard_fn *guard, void *context);
/* Whether a guest here has a LAN interface, or this machine has a published port. */
bool vm_nic_offers_services(const struct vm_nic *nic);
/* Call it when the guard's answer has changed. */
void vm_nic_lan_review(struct vm_nic *nic);
/* The MAC address of a guest here that uses the address of this machine's gateway, or NULL. */
const uint8_t *vm_nic_guest_router(const struct vm_nic *nic);
/* Says which address a machine has reported for the LAN interface with this MAC address. If that
 * guest is here or arriving, it is asked for the address, which is a number. */
void vm_nic_lan_reported(struct vm_nic *nic, const uint8_t mac[static 6], uint32_t address);

/* The same for the second card, which is on the LAN (vm_lan.h). With an error there may be a tap,
 * which is joined to the LAN as soon as that is possible; else it is -1. */
enum ppn_error vm_nic_attach_lan(struct vm_nic *nic, uint32_t slot, int *tap_fd,
                                 struct ppn_failure *failure) PPN_CHECK;
