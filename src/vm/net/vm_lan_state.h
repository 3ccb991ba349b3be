// SPDX-License-Identifier: ISC
#pragma once

/* The state that the files behind vm_lan.h share. */

#include <stdint.h>

#include "lib/base/error.h"
#include "lib/base/limits.h"
#include "lib/model/vlan.h"
#include "lib/os/os_loop.h"
#include "lib/os/os_net.h"
#include "lib/os/os_net_vlan.h"
#include "vm/net/vm_lan_probe.h"

enum { VM_LAN_PEERS_MAX = 3 };

/* Why a tap must not be connected now. */
enum vm_lan_obstacle {
    VM_LAN_NO_OBSTACLE,
    VM_LAN_NO_UPLINK,
    VM_LAN_ROUTER,     /* the pool does not know this network */
    VM_LAN_WIFI,       /* this and the following apply only to a VLAN */
    VM_LAN_UNDECLARED, /* it is not one of the machine's VLANs */
    VM_LAN_VLAN_DOWN,  /* the owner's interface for it is down */
    VM_LAN_VLAN_TAKEN  /* that interface is a port of a bridge */
};

/* How the tap of a slot is connected, or why it is not. All zeros: there is no tap. */
struct vm_lan_joint {
    uint32_t tap, own, cable; /* interface indexes, which the kernel does not reuse */
    uint16_t vlan;
    struct os_net_vlan owners; /* the owner's interface for the VLAN, or zeros */
    bool closed, passes_tags;
    enum vm_lan_obstacle obstacle;
    enum ppn_error error; /* of the attempt to connect; with this or an obstacle, own is zero */
};

/* A connected LAN interface, with a packet socket on each side. */
struct vm_lan_card {
    struct vm_lan *lan;
    struct os_link *tap, *own;
    uint32_t own_index;
    char tap_name[OS_INTERFACE_NAME_MAX + 1];
    uint8_t mac[6];
    uint16_t vlan;
    uint32_t gateway; /* of the guest's other interface; 0: none */
    struct vm_lan_probe probe;
    uint32_t stored;     /* the address that the tap's tag and the rules have */
    uint32_t searched;   /* how many addresses the guest was asked for */
    bool hears_requests; /* on `own` */
    bool is_router;      /* the guest has used the address of this machine's gateway */
};

/* Whether guests may be connected to the network that this machine is on at this moment. */
typedef bool vm_lan_guard_fn(void *context);

/* Set `loop`, `round` and `closed`, and zero the rest. */
struct vm_lan {
    struct os_loop *loop;
    struct os_timer round; /* calls vm_lan_on_round */
    /* The last cable or Wi-Fi that had the default route. */
    char uplink[OS_INTERFACE_NAME_MAX + 1];
    uint32_t uplink_index;
    bool wifi;
    struct os_net_lan host;
    struct os_net_addresses addresses; /* this machine's addresses */
    uint32_t peers[VM_LAN_PEERS_MAX];
    struct ppn_vlans vlans;         /* those that the owner has declared for the cable */
    uint32_t reported[PPN_VMS_MAX]; /* by slot: the guest's address on its previous machine */
    struct os_nft_table *rules;     /* NULL until a guest has a LAN interface */
    struct vm_lan_card cards[PPN_VMS_MAX];
    struct vm_lan_joint joints[PPN_VMS_MAX];
    const bool *closed; /* by slot: the guest can only be a client (vm_nic_close_ports) */
    bool passes_tags[PPN_VMS_MAX]; /* by slot: the guest may tag its own frames */
    vm_lan_guard_fn *guard;        /* without one, `forbidden` stays as it is */
    void *guard_context;
    bool forbidden;                     /* the guard's last answer */
    char problem[PPN_FAILURE_TEXT_MAX]; /* why some VM is not on the LAN, or "" */
};
