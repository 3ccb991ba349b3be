// SPDX-License-Identifier: ISC
#pragma once

/* Names of VMs and machines (names_text.h) for the VMs here and for this machine: one dnsmasq,
 * which reads them from a file and asks the servers in /etc/resolv.conf for all other names. It
 * runs as a user without rights. On a rented machine it knows no name of the pool.
 *
 * An internal domain has the addresses of its VM, wherever that VM has a name.
 *
 * While the pool has a VM with --no-internet, a second dnsmasq knows the same names and asks no
 * other server.
 *
 * While VMs run it outlives ppn-node, as they do; the next ppn-node replaces it. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/base/id.h"

struct node_directory;
struct node_named_machine;
struct node_names;
struct node_pool;

enum {
    NODE_NAMES_DELAY_MS = 100,  /* from a change to the new file: changes come in groups */
    NODE_NAMES_VMS_MAX = 16384, /* VMs beyond that have no name */
};

/* A further server, on the mesh interface, that knows some VMs and no machine. dnsmasq gives all
 * its clients the same answers, so each view needs its own. */
struct node_names_view {
    uint16_t port;
    bool (*shows)(const void *context, const struct ppn_request_id *vm);
    /* May be NULL. Lists further computers, which win over VMs of the same name. The list is valid
     * until the next call. */
    struct node_named_machine *(*hosts)(const void *context, uint32_t *count);
    const void *context;
    bool offline; /* instead, it knows all names, serves the taps, and forwards no query */
};

/* `view` is copied; without one this is the main server. NULL: out of memory. Nothing runs without
 * root, or without an interface for the mesh. */
struct node_names *node_names_open(const struct node_pool *pool,
                                   const struct node_directory *directory,
                                   const struct node_names_view *view);
/* NULL is allowed here and below. */
void node_names_close(struct node_names *names);

/* A VM, a member or the liveness of a member changed. */
void node_names_touch(struct node_names *names);
/* Call it when the mesh interface is new. Tells systemd-resolved, if it runs, to resolve names
 * there. */
void node_names_mesh(struct node_names *names);

/* Why names are not resolved. NULL: no problem. */
const char *node_names_problem(const struct node_names *names);
