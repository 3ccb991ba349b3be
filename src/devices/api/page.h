// SPDX-License-Identifier: ISC
#pragma once

/* Runs ppn-web for the devices that may see the web page and whose tunnel ends here, and only while
 * there is such a device. ppn-web runs as its own user, and gets three things:
 *
 * - two listening sockets that are bound to the mesh interface. There WireGuard has proven the source
 *   address, and the rules of vm/net/vm_nic.h lead a device's ports 80 and 443 to them;
 * - the table of those devices with the page's certificate, again at each change;
 * - a socket of the API on which nobody can change who is a member, or get a login.
 *
 * This process accepts no TCP connection for it. If it cannot run, an alarm says why, and it is
 * tried again. */

struct node_flows;
struct node_page;

/* Call this after flows->backend is set. NULL: out of memory. */
struct node_page *node_page_open(const struct node_flows *flows);
/* NULL is allowed here and below. */
void node_page_close(struct node_page *page);

/* Call this when the log has changed, or which devices are locked (device_locks.h). */
void node_page_devices(struct node_page *page);
/* Call this when the mesh interface was created or removed. */
void node_page_mesh(struct node_page *page);

/* Why devices get no page. NULL: no problem. */
const char *node_page_problem(const struct node_page *page);
