// SPDX-License-Identifier: ISC
#pragma once

#include "lib/base/slice.h"
#include "vm/net/vm_rules.h"

/* Packets from the LAN to a published port pass this chain. It exists even without ports, and is
 * empty unless ppn-lan-guard has added a rule while the daemon was not running. */
#define VM_AWAY_CHAIN "away"

/* Write parts of the table of vm_nic_rules: maps and chains, and the rules for the forward chain.
 * Pure. */
void vm_published_maps(const struct vm_rules *rules, struct ppn_writer *text);
void vm_published_through(const struct vm_rules *rules, struct ppn_writer *text);
