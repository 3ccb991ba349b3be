// SPDX-License-Identifier: ISC
#pragma once

/* The input from which the firewall rules of VMs are written, and the ports that they redirect
 * to. */

#include <stdint.h>

#include "lib/base/limits.h"
#include "vm/net/vm_filter.h"
#include "vm/net/vm_pool.h"
#include "vm/net/vm_published.h"
#include "vm/net/vm_uplink.h"

enum {
    /* The TCP and UDP port of PPN's DNS server. Rules redirect port 53 to it, because another DNS
     * server may use 53 on all addresses. Only root can bind ports below 1024. */
    VM_NIC_DNS_PORT = 253,
    /* The same for TCP ports 80 and 443 of the web UI for devices. */
    VM_NIC_PAGE_PORT = 254,
    VM_NIC_PAGE_TLS_PORT = 255,
    /* The same for TCP port 80 of a guest's gateway, where the guest gets its certificate. */
    VM_NIC_CERTIFICATE_PORT = 252,
    /* The DNS server for guests without internet, which forwards no query. */
    VM_NIC_OFFLINE_DNS_PORT = 251
};

struct vm_rules {
    /* PPN_VMS_MAX entries, by slot; not set if there is no guest */
    const struct vm_address *guests;
    bool ipv4_only[PPN_VMS_MAX]; /* by slot: the guest does not have its IPv6 address */
    bool closed[PPN_VMS_MAX];    /* by slot: see vm_nic_close_ports */
    uint32_t command_gid;
    const struct vm_filter *filters; /* PPN_VMS_MAX entries, by slot; may be NULL */
    /* Both are set if a filter has rules. */
    const char *lan; /* the interface on which outbound rules apply */
    const struct vm_pool_addresses *pool_addresses;
    uint32_t renewals;          /* see VM_FILTER_RENEWAL_S */
    const struct vm_pool *pool; /* NULL if this machine is not a member */
    const struct vm_pair *pairs;
    uint32_t pair_count;
    const struct vm_pair *grants;
    uint32_t grant_count;
    const struct vm_block *regrouped;
    uint32_t regrouped_count;
    const struct vm_crossings *crossings; /* may be NULL */
    struct vm_uplinks uplinks;
    bool forwards6; /* nobody but PPN forwards IPv6 */
    const struct vm_published *published;
    uint32_t published_count;
};
