// SPDX-License-Identifier: ISC
#pragma once

/* The firewall of the mesh. Other members reach only this on this machine: PPN's ports, ping, the
 * ports that the owner opens (--open), and SSH if they have the right `operate`. Answers to this
 * machine's own packets pass, too. Only packets from and to VMs and people's devices are forwarded
 * from or into the mesh (vm/net/vm_nic.h says which), and machines in other networks cannot send to the
 * mesh address.
 *
 * Through the mesh, VMs reach no service of this machine. From their addresses only answers,
 * redirected DNS queries and a device's redirected requests for the page pass. The same holds for all IPv4 packets, because members themselves use
 * only IPv6 in the mesh.
 *
 * The rules are loaded before the mesh interface is up, and stay when ppn-node ends. If other
 * software removes them, they are loaded again at once (lib/os/os_nft_table.h). Until then the mesh
 * stays up, because an admin may have no other access to this machine, and the node has the
 * problem `mesh-unfiltered`.
 *
 * The rules for VMs are in a table of their own. If the kernel cannot load one of the tables, the
 * other still works. A VM without its rules has no network. */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/base/limits.h"

struct node_pool;
struct node_filter;

#define NODE_FILTER_TABLE "ppn_mesh" /* of the family inet */

enum { NODE_FILTER_TEXT_MAX = PPN_MEMBERS_MAX * 42 + 5120 };

/* The table also limits the TCP segments between the internet and this machine or its VMs. Backups,
 * downloads and SSH then work on the narrowest link that the mesh supports, even if that link drops
 * larger packets silently. */
enum { NODE_FILTER_MSS = 1300 };

struct node_filter_rules {
    const char *interface;  /* of the mesh */
    const uint8_t *address; /* this node's, 16 bytes */
    /* This node's address in the VMs' range: ::ffff:a.b.c.1. NULL or zero: none. */
    const uint8_t *guests4;
    const uint16_t *open;     /* ports, of TCP and UDP */
    uint32_t open_count;      /* at most NODE_OPEN_MAX */
    uint32_t operator_count;  /* at most PPN_MEMBERS_MAX */
    uint8_t (*operators)[16]; /* addresses that reach TCP port 22 */
};

/* Writes the whole table as input for `nft -f -` and returns its length. Pure.
 * capacity: at least NODE_FILTER_TEXT_MAX. */
size_t node_filter_text(const struct node_filter_rules *rules, char *text, size_t capacity);

struct node_filter_hooks {
    void *context;
    /* The mesh may start now. Called once, if node_filter_settled returned false before. */
    void (*settled)(void *context);
};

/* NULL: out of memory. There are no rules before node_filter_start. */
struct node_filter *node_filter_new(const struct node_pool *pool,
                                    const struct node_filter_hooks *hooks);
/* Begins to load the rules, once pool->mesh_address is known. Does nothing when that was done, or
 * when the mesh is plain: there is no filter then. */
enum ppn_error node_filter_start(struct node_filter *filter, struct ppn_failure *failure) PPN_CHECK;
/* Leaves the rules in the kernel. NULL is allowed. */
void node_filter_free(struct node_filter *filter);

/* Whether the mesh may start: the rules are loaded, or cannot be loaded. False: the hook `settled`
 * is called later. */
bool node_filter_settled(struct node_filter *filter);

/* Members or their rights changed. */
void node_filter_members(struct node_filter *filter);

/* Why the rules are missing or wrong. NULL: they are right. */
const char *node_filter_problem(const struct node_filter *filter);
