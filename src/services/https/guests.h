// SPDX-License-Identifier: ISC
#pragma once

/* Gives the VMs of this node their certificates, people and counters, at port 80 of their
 * gateway, as services/https/core/request.h describes. The source address identifies the VM: the rules of
 * vm/net/vm_nic.h let a guest send only from its own address, and the answer goes only to its NIC.
 * Each VM may have one connection at a time, and gets at most one certificate or list per
 * second. */

#include "node/pool/flows.h"

struct https_client;

/* The caller embeds this struct, zeroes it and sets `flows`. */
struct https_guests {
    const struct node_flows *flows;
    struct os_listener *listener;
    uint8_t address[16]; /* the address that the server listens on */
    struct https_client *clients;
};

/* Starts listening, unless it is already listening at the gateway's current address. */
enum ppn_error https_guests_listen(struct https_guests *guests,
                                   struct ppn_failure *failure) PPN_CHECK;
void https_guests_close(struct https_guests *guests);
