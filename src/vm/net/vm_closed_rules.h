// SPDX-License-Identifier: ISC
#pragma once

#include "lib/base/slice.h"
#include "vm/net/vm_rules.h"

/* Writes the firewall rules for the guests whose ports are closed (vm_nic_close_ports). Pure. */
void vm_closed_rules(const struct vm_rules *rules, struct ppn_writer *text);
