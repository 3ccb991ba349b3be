// SPDX-License-Identifier: ISC
#pragma once

/* Listens on the tap of each VM: answers DHCP (vm_dhcp.h), and learns which addresses the guest
 * uses (vm_packet.h). A guest is identified by its tap, so a faked MAC address gains nothing.
 * Nothing listens on the LAN or on a VM's LAN interface. */

#include <stdint.h>

#include "lib/base/limits.h"
#include "lib/os/os_loop.h"
#include "vm/core/vm_boot.h"

struct vm_link_hooks {
    void *context;
    /* Returns the name of the VM that runs in this slot, or NULL if none does. */
    const char *(*name)(void *context, uint32_t slot);
    void (*heard)(void *context, uint32_t slot, enum vm_boot_sign sign);
};

struct vm_link {
    struct vm_links *all;
    struct os_link *socket; /* NULL if there is no tap, or it could not be opened */
    uint32_t interface;     /* the index of the tap, or 0 */
};

/* Set the first three fields, and zero the rest. */
struct vm_links {
    struct os_loop *loop;
    const struct vm_address *guests; /* PPN_VMS_MAX entries, indexed by slot; borrowed */
    struct vm_link_hooks hooks;
    struct vm_link slots[PPN_VMS_MAX];
};

/* Opens and closes sockets to match the taps that exist. A failure is logged and retried later. */
void vm_links_update(struct vm_links *links);
void vm_links_close(struct vm_links *links);

/* Asks the guest for both of its addresses. Its answers come through `heard`. */
void vm_links_probe(const struct vm_links *links, uint32_t slot);
