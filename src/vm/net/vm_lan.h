// SPDX-License-Identifier: ISC
#pragma once

/* The second network card of a VM, on the LAN of its machine. QEMU holds a tap (ppncard0 for slot
 * 0). A second interface (ppnlan0) has the guest's MAC address and sits on the machine's cable or
 * Wi-Fi. The kernel redirects packets between the two. The machine itself receives none of
 * them, so this card reaches no port of the machine, and the firewall rules for VMs do not apply.
 * On Wi-Fi its MAC address is translated (vm_lan_rules.c).
 *
 * A macvtap would need only one interface. But it disappears with the wired interface, for example
 * a USB adapter, and only a restart of QEMU brings it back. A tap can be connected again. */

#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"
#include "base/limits.h"
#include "os/os_loop.h"
#include "vm/net/vm_address.h"
#include "vm/net/vm_lan_probe.h"
#include "vm/net/vm_nic.h"

#define VM_LAN_TAP_PREFIX "ppncard"
#define VM_LAN_TABLE      "ppn_lan" /* of the family netdev; that of inet has os_nft_table's mark */

enum { VM_LAN_RULES_TEXT = 2048 + PPN_VMS_MAX * 1536 };

/* A connected card, with a packet socket on each side. */
struct vm_lan_card {
    struct vm_lan *lan;
    struct os_link *tap, *own;
    uint32_t own_index;
    char tap_name[OS_INTERFACE_NAME_MAX + 1];
    uint8_t mac[6];
    struct vm_lan_probe probe;
    uint32_t stored;   /* the address that the tap's tag and the rules have */
    uint32_t searched; /* how many addresses the guest was asked for */
};

/* Set `loop`, `round` and `closed`, and zero the rest. */
struct vm_lan {
    struct os_loop *loop;
    struct os_timer round; /* calls vm_lan_on_round */
    /* The last cable or Wi-Fi that had the default route. */
    char uplink[OS_INTERFACE_NAME_MAX + 1];
    uint32_t uplink_index;
    bool wifi;
    struct os_net_lan host;
    struct os_net_addresses addresses; /* of this machine */
    uint32_t peers[VM_LAN_PEERS_MAX];
    struct os_nft_table *rules; /* NULL until there is a card */
    struct vm_lan_card cards[PPN_VMS_MAX];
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
void vm_lan_announce(const struct vm_lan *lan, uint32_t slot);

/* The last step of vm_lan_mend: makes the cards and the rules match the joints. */
void vm_lan_watch(struct vm_lan *lan, const struct vm_address guests[PPN_VMS_MAX]);
/* The context of both is a struct vm_lan. The rules are as `nft -f -` takes them. */
void vm_lan_on_round(void *context);
size_t vm_lan_rules(void *context, char *buffer, size_t capacity);

/* The cards and the rules go on working. */
void vm_lan_close(struct vm_lan *lan);
