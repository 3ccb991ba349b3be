// SPDX-License-Identifier: ISC
#pragma once

/* Gives the VMs of this node their certificates and the lists of their people, at port 80 of their
 * gateway, as https/core/request.h describes. The source address names the VM: the rules of
 * vm/net/vm_nic.h let a guest send only from its own, and the answer goes only to its card. Each VM
 * has one connection at a time, and gets one certificate or list a second at most. */

#include "node/pool/flows.h"

struct https_client;

/* Embedded in its owner, who zeroes it and sets `flows`. */
struct https_guests {
    const struct node_flows *flows;
    struct os_listener *listener;
    uint8_t address[16]; /* where it listens */
    struct https_client *clients;
};

/* Listens, unless it does so already at the present address of the gateway. */
enum ppn_error https_guests_listen(struct https_guests *guests,
                                   struct ppn_failure *failure) PPN_CHECK;
void https_guests_close(struct https_guests *guests);
