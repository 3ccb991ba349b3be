// SPDX-License-Identifier: ISC
#pragma once

/* Decides which of the guests' firewall settings (lib/model/firewall.h) apply on this machine now. The
 * result for one guest is its filter. Pure. */

#include "lib/base/limits.h"
#include "lib/model/firewall.h"

enum {
    /* The rules of all guests of a machine. A guest whose rules do not fit gets none. */
    VM_FILTER_RULES_MAX = 1024,
    /* The pool's addresses on LANs. With more, no rule applies, since it could open one of them. */
    VM_POOL_ADDRESSES_MAX = 2048
};

struct vm_filter {
    bool no_internet;
    enum ppn_outbound_state state;
    struct ppn_outbound_rules rules; /* empty unless the state is ACTIVE */
};

/* The IPv4 addresses of the pool's machines, LAN interfaces and published ports. */
struct vm_pool_addresses {
    bool overflow;
    uint32_t count;
    uint32_t list[VM_POOL_ADDRESSES_MAX];
};

/* Keeps the list sorted and free of duplicates. Ignores 0. */
void vm_pool_addresses_add(struct vm_pool_addresses *addresses, uint32_t address);

/* `router` is that of this machine's LAN, or "" if it is unknown. Both arrays are indexed by
 * slot. */
void vm_filters_decide(const struct ppn_firewall settings[static PPN_VMS_MAX], const char *router,
                       const struct vm_pool_addresses *addresses,
                       struct vm_filter filters[static PPN_VMS_MAX]);

/* Whether `next` forbids anything that `old` allows. */
bool vm_firewall_narrows(const struct ppn_firewall *old, const struct ppn_firewall *next);

/* Whether `filter` may let a packet pass that `wanted` forbids. */
bool vm_filter_exceeds(const struct vm_filter *filter, const struct vm_filter *wanted);
