// SPDX-License-Identifier: ISC
#pragma once

/* Predicts what the loss of one machine would do: where its VMs would run, how old their data would
 * be, and what else would stop. Pure; all input is borrowed.
 *
 * A machine *can be lost* if each of its VMs starts from a current replica, and the pool keeps an
 * admin key, a needed relay and a tunnel for phones. Machines that are down now count as gone too.
 * A need for the recovery phrase is reported, but does not count as a loss. */

#include "placement/placement.h"

#define WHAT_IF_NOWHERE UINT32_MAX

enum { WHAT_IF_TEXT = 320, WHAT_IF_SENTENCE = 1024 };

struct what_if_vm {
    const struct ppn_vm_info *info;
    /* Indices of nodes, or WHAT_IF_NOWHERE. `backup_node` is the only node that can reach the VM's
     * backup. */
    uint32_t node, replica_node, backup_node;
    uint32_t requester_rights;
    int64_t clock_lead_ms; /* how far a wrong clock puts the replica's time ahead */
    bool published;        /* the VM has a published port at an address of the LAN */
    bool bad_signer;       /* a takeover does not accept the machine that has signed its name */
    uint32_t ports;        /* its published ports and domains */
};

/* What a machine does for the pool besides running VMs. */
struct what_if_duties {
    uint32_t tunnels; /* tunnels of phones and laptops that do not use the VPN */
    bool vpn;         /* the machine can serve the VPN */
    bool vpn_relay;   /* devices reach the VPN through this machine */
    bool pcs;         /* it can serve the VPN, and has found an office PC on its LAN */
    bool replaced;    /* another member has replaced it, so it should not be switched on */
    uint32_t ports;   /* published ports and domains that it serves for VMs of other machines */
    /* If the machine's load reports `orphans`, these name one such VM and its machine, which is
     * revoked or down. They are NULL until the replica's machine has named them. */
    const char *orphan, *revoked;
    /* Set if this machine has the replica of a VM that the machine `lost_by` has lost. The VM's
     * name may be unknown. */
    const char *lost_by, *missing_vm;
    char pin[PPN_NAME_MAX + 1]; /* an entry in its trash with a VM's newer state, or "" */
    /* Bit sets. `helpers` has the machines that can each unlock this machine's encrypted disks, and
     * `as_helper` has this machine's own bit. */
    uint64_t helpers, as_helper;
    uint64_t sealing_helpers, as_sealing_helper; /* the same for its sealed VMs */
};

struct what_if_pool {
    const struct placement_node *nodes;
    const struct what_if_duties *duties; /* one for each node */
    uint32_t node_count;
    const struct what_if_vm *vms; /* in the order of what_if_order */
    uint32_t vm_count;
    bool no_recovery; /* the pool has one root key, and no recovery phrase */
    int64_t now_unix_ms;
    bool vpn_on;
    uint32_t vpn_devices;
    const char *vpn_router; /* the router's required setup, or NULL once a device has proved it */
};

enum what_if_kind {
    /* Effects on a VM that runs on the lost machine, or whose own machine is down and whose replica
     * is on the lost machine. */
    WHAT_IF_RESTARTS, /* by automatic failover */
    WHAT_IF_TAKEOVER,
    WHAT_IF_NO_LAN,      /* the office could not reach the VM on its replica's machine */
    WHAT_IF_NO_CAPACITY, /* the VM cannot start on its replica's machine */
    WHAT_IF_NO_OPERATOR, /* it has a replica, but no machine is left that may take it over */
    WHAT_IF_NO_KEY,      /* it has a replica, but no machine is left that may get its key */
    WHAT_IF_BACKUP,
    WHAT_IF_LOST,
    /* Effects on the pool. */
    WHAT_IF_ORPHANS,
    WHAT_IF_ADMIN_KEY,
    WHAT_IF_RELAY,
    WHAT_IF_TUNNELS,
    WHAT_IF_PORTS,
    WHAT_IF_REPLICAS,
    WHAT_IF_BACKUPS,
    WHAT_IF_KEYS,
    WHAT_IF_VPN,
    WHAT_IF_MISSING,
    WHAT_IF_PIN,
    WHAT_IF_KINDS
};

struct what_if_effect {
    enum what_if_kind kind;
    bool blocks;                  /* because of this, the machine cannot be lost */
    bool needs_recovery_phrase;   /* somebody would have to enter the recovery phrase */
    bool shrinks;                 /* it fits only because guests would run with less memory */
    bool loses_outbound;          /* it would run on another LAN, where its rules do not apply */
    bool in_step;                 /* its replica is in sync, and a witness would confirm that */
    const struct ppn_vm_info *vm; /* NULL if the effect concerns the pool */
    const char *node;             /* the machine with the VM's replica, or "" */
    int64_t data_age_ms;          /* -1 if no data is left, or the effect concerns the pool */
    uint32_t count;               /* the number of affected tunnels, ports, replicas or VMs */
    uint32_t usb_devices;         /* how many of its USB devices the VM would be missing */
    const struct ppn_label *unmet_label; /* it would start on a machine without this label */
    char text[WHAT_IF_TEXT];             /* a sentence without its full stop */
    char fix[WHAT_IF_TEXT];              /* how to prevent it; "" if nothing is needed */
    char plain[WHAT_IF_TEXT];            /* `text` without its commands, if it has any; else "" */
    struct ppn_advice advice;            /* the advice that `fix` describes */
};

/* The order in which VMs start elsewhere (lib/model/priority.h). For qsort. */
int what_if_order(const void *a, const void *b);

/* Fills at most `capacity` effects, those of VMs first. Returns how many there are. */
uint32_t what_if(const struct what_if_pool *pool, uint32_t lost, struct what_if_effect *effects,
                 uint32_t capacity);

/* Writes the sentence "If NODE fails, ...". It describes the worst effect, and names what the other
 * blocking effects put at risk. */
void what_if_sentence(const char *node, const struct what_if_effect *effects, uint32_t count,
                      const struct what_if_effect *worst, char text[static WHAT_IF_SENTENCE]);

/* The word in JSON. */
const char *what_if_kind_name(enum what_if_kind kind);
