// SPDX-License-Identifier: ISC
#pragma once

/* What the outbound rules of VMs need to know about the pool (docs/internals/firewall.md). */

#include "lib/base/id.h"
#include "lib/base/name.h"
#include "vm/net/vm_ranges.h"

struct node_directory;
struct node_pool;
struct vm_host;

/* Tells this machine's firewall which addresses belong to the pool, so that no rule opens them. */
void node_outbound_update(const struct node_pool *pool, const struct node_directory *directory,
                          struct vm_host *host);

/* The ranges that the firewall of `machine` keeps closed. They are valid until the next call. */
struct vm_closed node_outbound_closed(const struct node_pool *pool,
                                      const struct node_directory *directory,
                                      const struct ppn_node_id *machine);

enum node_address_use {
    NODE_ADDRESS_OF_GUESTS,
    NODE_ADDRESS_OF_MACHINE,
    NODE_ADDRESS_OF_LAN_INTERFACE,
    NODE_ADDRESS_OF_PORT
};

struct node_address_owner {
    enum node_address_use use;
    char name[PPN_NAME_MAX + 1]; /* of the machine or the VM; "" for the range of the guests */
};

/* Why a rule that lies within the closed ranges is closed. */
struct node_address_owner node_outbound_owner(const struct node_pool *pool,
                                              const struct node_directory *directory,
                                              struct ppn_outbound_rule rule);

/* Fails with INVALID if `wanted` has a new rule that opens nothing. The rules in `stored`, which may
 * be NULL, are not new, because the pool can take an address after a rule for it was accepted. */
enum ppn_error node_outbound_check(const struct node_pool *pool,
                                   const struct node_directory *directory,
                                   const struct ppn_firewall *stored,
                                   const struct ppn_firewall *wanted,
                                   struct ppn_failure *failure) PPN_CHECK;
