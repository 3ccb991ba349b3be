// SPDX-License-Identifier: ISC
#pragma once

/* Tells the firewall which VMs (vm/net/vm_people_rules.h) and office PCs
 * (services/devices/pcs/gateway.h) the devices of people reach, and runs a DNS server for each such
 * device whose tunnel ends here. Each node knows all grants, so its rules are ready when a VM moves to
 * it. */

struct node_flows;
struct people_reach;

/* Returns NULL if memory runs out. */
struct people_reach *people_reach_open(const struct node_flows *flows);
/* This function and the following ones accept NULL. */
void people_reach_close(struct people_reach *reach);

/* Call this when a VM, a member or a device has changed. The update follows in the next turn of the
 * loop. */
void people_reach_changed(struct people_reach *reach);
/* Updates at once. Call it when this node becomes a member, so that its first rules do not break
 * existing connections. */
void people_reach_update(struct people_reach *reach);
