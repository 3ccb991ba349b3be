// SPDX-License-Identifier: ISC
#pragma once

/* Runs ppn-web for the devices that may use the web UI and whose tunnel ends here, and only while
 * there is such a device. ppn-web runs as its own user, and gets three things:
 *
 * - two listening sockets that are bound to the mesh interface. WireGuard has authenticated the
 *   source address there, and the rules of vm/net/vm_nic.h redirect a device's ports 80 and 443 to
 *   these sockets;
 * - the table of those devices and the web UI's certificate, which are sent again at each change;
 * - a socket of the API that does not allow changing the membership or getting a login.
 *
 * This process accepts no TCP connections for ppn-web. If ppn-web cannot run, an alarm explains
 * why, and it is started again. */

struct node_flows;
struct node_page;

/* Call this after flows->backend is set. Returns NULL if memory runs out. */
struct node_page *node_page_open(const struct node_flows *flows);
/* This function and the following ones accept NULL. */
void node_page_close(struct node_page *page);

/* Call this when the log or the set of locked devices has changed (device_locks.h). */
void node_page_devices(struct node_page *page);
/* Call this when the mesh interface was created or removed. */
void node_page_mesh(struct node_page *page);

/* Explains why devices cannot reach the web UI. Returns NULL if there is no problem. */
const char *node_page_problem(const struct node_page *page);
