// SPDX-License-Identifier: ISC
#pragma once

/* The second network card of a VM, on the LAN of its machine. QEMU holds a tap (ppncard0 for slot
 * 0). A second interface (ppnlan0) has the guest's MAC address and sits on the machine's wired
 * interface. The kernel redirects packets between the two. The machine itself receives none of
 * them, so this card reaches no port of the machine, and the firewall rules for VMs do not apply.
 *
 * A macvtap would need only one interface. But it disappears with the wired interface, for example
 * a USB adapter, and only a restart of QEMU brings it back. A tap can be connected again. */

#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"
#include "base/limits.h"
#include "os/os_loop.h"
#include "vm/net/vm_address.h"

#define VM_LAN_TAP_PREFIX "ppncard"

struct vm_lan {
    /* Interface indexes, which the kernel does not reuse. own is zero if connecting failed. */
    struct vm_lan_joint {
        uint32_t tap, own, cable;
        bool closed;
    } joints[PPN_VMS_MAX];
    const bool *closed; /* by slot: the guest can only be a client (vm_nic_close_ports) */
    char problem[PPN_FAILURE_TEXT_MAX]; /* why some VM is not on the LAN; "": all are */
};

/* Connects each unconnected tap to the LAN, moves taps to the interface of the default route, and
 * removes the interfaces of ended VMs. `guests` is indexed by slot. The tap of a slot without a
 * guest is not connected. */
void vm_lan_mend(struct vm_lan *lan, const struct vm_address guests[PPN_VMS_MAX]);

/* Sends a broadcast from the guest's MAC address, so that switches learn where it is now. */
void vm_lan_announce(const struct vm_lan *lan, struct os_loop *loop, uint32_t slot,
                     const struct vm_address *guest);
