// SPDX-License-Identifier: ISC
#pragma once

/* Chooses the members that stand for the office's PCs when a VM's card checks its LAN: living ones
 * in the same LAN. If there are any on Wi-Fi, only those count, because an access point that isolates
 * its clients may still connect them to the cable. */

struct node_pool;
struct vm_nic;

void node_lan_peers_update(const struct node_pool *pool, struct vm_nic *nic);
