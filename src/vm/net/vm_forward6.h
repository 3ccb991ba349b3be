// SPDX-License-Identifier: ISC
#pragma once

/* IPv6 forwarding between the mesh and VMs. Linux before 6.17 enables it only for the whole
 * machine. So PPN first loads rules that block forwarding from other interfaces (vm_nic_rules), and
 * enables it only while a VM has a network.
 *
 * The global switch also sets the switch of each interface and the default for new ones. An
 * interface that forwards ignores router advertisements, so PPN restores those switches. Other
 * programs do not. So if the default is on, somebody else enabled forwarding. Then PPN blocks
 * nothing and leaves it on. */

#include <stdbool.h>

/* Whether somebody else enabled forwarding. */
bool vm_forward6_others(void);
void vm_forward6_start(void);
/* Disables forwarding, unless somebody else enabled it. */
void vm_forward6_stop(void);
