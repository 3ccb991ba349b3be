// SPDX-License-Identifier: ISC
#pragma once

/* The taps of VMs as interfaces of this machine: ppnvm0 for slot 0, and so on. The list comes from
 * the kernel, so it includes VMs that an earlier ppn-node started.
 *
 * A tap that is down passes nothing in either direction, neither to this machine nor through it.
 * Its VM keeps running. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/base/limits.h"
#include "lib/os/os_net.h"
#include "vm/net/vm_address.h"

#define VM_TAP_PREFIX     "ppnvm"
#define VM_LAN_TAP_PREFIX "ppncard" /* see vm_lan.h */

/* Makes the tap of a slot, down. It lives as long as the descriptor, or a copy of it, is open. */
enum ppn_error vm_tap_open(uint32_t slot, int *fd, struct ppn_failure *failure) PPN_CHECK;
/* The same for its LAN interface. `vlan` is 0 for the untagged LAN. */
enum ppn_error vm_lan_tap_open(uint32_t slot, uint16_t vlan, int *fd,
                               struct ppn_failure *failure) PPN_CHECK;

/* A LAN tap has its VLAN in its name: ppncard0v20. So the VLAN of a running guest depends on no
 * record, and releases without VLANs, which know only names like ppncard0, never connect it. */
void vm_lan_tap_name(uint32_t slot, uint16_t vlan, char name[static OS_INTERFACE_NAME_MAX + 1]);
/* Returns false for any name that vm_lan_tap_name does not give. */
bool vm_lan_tap_parse(const char *name, uint32_t *slot, uint16_t *vlan);

/* The MAC address of the host's end. Guests remember it for their gateway and for all other guests,
 * so it is the same on every new tap. False: there is no such tap. */
bool vm_tap_mac(uint32_t slot, uint8_t mac[static 6]);
bool vm_tap_set_mac(uint32_t slot, const uint8_t mac[static 6]);
#define VM_TAP_MAC ((const uint8_t[6]){0x02, 'P', 'P', 'N', 0, 1})

/* Takes one tap down, which also removes the routes to its guest. */
void vm_tap_cut(uint32_t slot);
/* Takes every tap down. Returns how many were up. */
uint32_t vm_taps_cut(void);

/* Repairs every tap: addresses, routes to its guest, link state and forwarding. A tap with an
 * unknown guest stays down. Returns the number of taps that needed repair. Failures are logged.
 * `own4` is this machine's address among those of the guests; zero: it has none. */
uint32_t vm_taps_mend(const struct vm_address guests[PPN_VMS_MAX], const uint8_t own4[static 16]);
/* The same for one tap. */
void vm_tap_mend(uint32_t slot, const struct vm_address guests[PPN_VMS_MAX],
                 const uint8_t own4[static 16]);

bool vm_taps_any(void);
/* The interface index of each slot's tap; 0: it has none. */
void vm_taps_indexes(uint32_t indexes[static PPN_VMS_MAX]);

/* Removes the machine's preferred default routes if they lead to an interface of a VM. ConnMan adds
 * such routes. False: there was none. */
bool vm_taps_drop_default_routes(void);
