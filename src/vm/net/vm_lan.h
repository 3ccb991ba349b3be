// SPDX-License-Identifier: ISC
#pragma once

/* The second network card of a VM, on the LAN of its machine. QEMU holds a tap (ppncard0 for slot
 * 0). A second interface (ppnlan0) has the guest's MAC address and sits on the machine's cable or
 * Wi-Fi. The kernel redirects packets between the two. The machine itself receives none of
 * them, so this card reaches no port of the machine, and the firewall rules for VMs do not apply.
 * On Wi-Fi its MAC address is translated (vm_lan_rules.c). For a guest on a VLAN, the second
 * interface sits on that VLAN's interface instead (vm_lan_vlan.h), or does not exist.
 *
 * A macvtap would need only one interface. But it disappears with the wired interface, for example
 * a USB adapter, and only a restart of QEMU brings it back. A tap can be connected again. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/limits.h"
#include "vm/net/vm_address.h"
#include "vm/net/vm_lan_state.h"

#define VM_LAN_OWN_PREFIX "ppnlan"

/* Connects each unconnected tap to the LAN, moves taps to the interface of the default route, and
 * removes the interfaces of ended VMs. `guests` is indexed by slot. The tap of a slot without a
 * guest is not connected. */
void vm_lan_mend(struct vm_lan *lan, const struct vm_address guests[PPN_VMS_MAX]);
