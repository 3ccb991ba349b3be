// SPDX-License-Identifier: ISC
#pragma once

/* The kernel's 802.1Q interfaces. One of them tags what it sends through its parent interface, and
 * takes all frames with its ID that arrive there. A parent has at most one for each ID. */

#include <stdint.h>

#include "lib/base/error.h"
#include "lib/os/os_net.h"

struct os_net_vlan {
    uint32_t index; /* 0: there is no such interface */
    char name[OS_INTERFACE_NAME_MAX + 1];
    bool up;
    bool has_master; /* it is a port of a bridge, for example */
};

/* Finds the interface for this ID on the parent with this index, whoever created it. */
struct os_net_vlan os_net_find_vlan(uint32_t parent, uint16_t id);

/* Creates the interface, down. The kernel removes it together with its parent. Fails with
 * UNSUPPORTED if the module 8021q cannot be loaded. */
enum ppn_error os_net_put_vlan(const char *name, uint32_t parent, uint16_t id) PPN_CHECK;
