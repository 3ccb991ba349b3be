// SPDX-License-Identifier: ISC
#pragma once

/* The firewall rules that say which guests reach each other. Pure.
 *
 * An address alone shows two things: its block says whether the guest is on one of the owner's
 * machines, and its last byte whether the guest is in the default group. A VM keeps its address
 * when it moves or changes its group, so each of the two has a set of exceptions: "crossings" and
 * "regrouped". Rules about a set exist only while it has elements.
 *
 * The machine of a VM always knows its group, and checks the packets from it and to it. So no extra
 * packet gets through because another machine does not yet know of a change of group. */

#include "lib/base/slice.h"
#include "vm/net/vm_rules.h"

enum { VM_GROUP_RULES_TEXT = (VM_CROSSINGS_MAX + VM_REGROUPED_MAX) * 60 + 8192 };

/* Sets and chains, for the table. */
void vm_group_chains(const struct vm_rules *rules, struct ppn_writer *text);

/* The first rules of the forward chain, for packets between a guest here and another machine. They
 * need a mesh, as the next function does. */
void vm_group_between(const struct vm_rules *rules, struct ppn_writer *text);

/* Lets the devices whose tunnel ends here reach the guests on the owner's other machines. */
void vm_group_devices(const struct vm_rules *rules, struct ppn_writer *text);
