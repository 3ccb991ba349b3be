// SPDX-License-Identifier: ISC
#pragma once

/* LAN addresses for published ports. Finds a free address, and answers for the addresses that lan.h
 * assigns to this machine. */

#include "lib/base/error.h"
#include "node/reach/lan.h"
#include "lib/os/os_loop.h"
#include "lib/os/os_net.h"

struct node_pool;
struct os_arp;

enum { NODE_LAN_ADDRESSES_MAX = 64 };

struct node_lan_addresses {
    const struct node_pool *pool;
    uint32_t count;
    struct node_lan_held {
        struct node_lan lan;
        char interface[OS_INTERFACE_NAME_MAX + 1];
        struct os_arp *arp;
        bool wanted;
    } list[NODE_LAN_ADDRESSES_MAX];
};

/* Sets the addresses that this machine answers for: call begin, then want for each address, then
 * end. False: this machine has no interface in that LAN. */
void node_lan_begin(struct node_lan_addresses *held);
bool node_lan_want(struct node_lan_addresses *held, const struct node_lan *lan);
void node_lan_end(struct node_lan_addresses *held);
/* Whether another device, such as a printer, has this address, so that nobody answers for it
 * here. */
bool node_lan_is_taken(const struct node_lan_addresses *held, const uint8_t address[static 16]);

/* A search for a free address; the caller embeds it. `done` is called once unless the search is
 * stopped. If failure is NULL, lan holds the result. */
struct node_lan_search {
    const struct node_pool *pool;
    void *context;
    void (*done)(void *context, const struct ppn_failure *failure);
    struct ppn_request_id vm;
    struct node_lan lan;
    char interface[OS_INTERFACE_NAME_MAX + 1];
    uint32_t tries;
    struct os_arp *arp;
};
void node_lan_search(struct node_lan_search *search);
void node_lan_search_stop(struct node_lan_search *search);
