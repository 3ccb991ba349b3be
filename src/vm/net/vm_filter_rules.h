// SPDX-License-Identifier: ISC
#pragma once

/* The nftables rules for the filters of guests (vm_filter.h). A machine without such a guest has
 * none of them. Pure. */

#include "lib/base/slice.h"
#include "vm/net/vm_rules.h"

#define VM_GUARD_TABLE "ppn_vm_guard"

enum {
    /* The kernel stops applying outbound rules this long after a load. A restart or an upgrade of
     * ppn-node must fit between the two times. */
    VM_FILTER_LEASE_S = 300,
    VM_FILTER_RENEWAL_S = 60,
    VM_FILTER_RULES_TEXT =
        VM_FILTER_RULES_MAX * 112 + VM_POOL_ADDRESSES_MAX * 17 + PPN_VMS_MAX * 320 + 8192
};

/* Sets and chains, for the table. */
void vm_filter_chains(const struct vm_rules *rules, struct ppn_writer *text);

/* Rules for the input chain, before those that accept DNS queries. */
void vm_filter_input(const struct vm_rules *rules, struct ppn_writer *text);

/* Rules for packets from guests that leave the pool, before those that open the internet. */
void vm_filter_outwards(const struct vm_rules *rules, struct ppn_writer *text);

/* A second table, which an older release does not know and so leaves in place. It disconnects the
 * guests without internet once such a release has replaced the main table. */
void vm_filter_guard(const struct vm_rules *rules, struct ppn_writer *text);
