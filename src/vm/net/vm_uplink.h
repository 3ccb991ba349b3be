// SPDX-License-Identifier: ISC
#pragma once

/* IPv4 forwarding on the mesh interface and on the interface of the default route, where replies to
 * VMs arrive. The kernel enables it for a whole interface, so anybody on that network could use
 * this machine as a router. So PPN first loads rules that drop packets that are not for a VM
 * (vm_nic_rules). It forwards only while a VM has a network.
 *
 * If somebody else enabled forwarding (Docker, libvirt, the owner), PPN blocks and disables
 * nothing. PPN marks its own interfaces with the sysctl `tag`, a number that is free for any use.
 * The tag lasts as long as the forwarding switch, also across a restart of ppn-node. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/os/os_net.h"

enum {
    VM_UPLINKS_MAX = 8,
    VM_UPLINK_TAG = 7441 /* debian/ppn.prerm knows it too */
};

/* Interfaces on which nobody but PPN forwards. */
struct vm_uplinks {
    uint32_t count;
    char names[VM_UPLINKS_MAX][OS_INTERFACE_NAME_MAX + 1];
};

/* Lists `uplink` and `mesh` ("": none), unless somebody else enabled forwarding there. Adds
 * interfaces that PPN enabled earlier, because connections of VMs may still use them. At most
 * VM_UPLINKS_MAX. */
void vm_uplinks_read(const char *uplink, const char *mesh, struct vm_uplinks *uplinks);
/* Adds an interface, unless somebody else enabled forwarding there or the list is full. */
void vm_uplinks_add(struct vm_uplinks *uplinks, const char *name);
bool vm_uplinks_have(const struct vm_uplinks *uplinks, const char *name);

/* Switches it on, if it is not. */
void vm_uplink_forward(const char *uplink);
/* Disables forwarding where PPN enabled it, except on `kept` (NULL: none). */
void vm_uplinks_stop(const struct vm_uplinks *kept);
