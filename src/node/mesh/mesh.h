// SPDX-License-Identifier: ISC
#pragma once

/* The mesh: makes the members in the log the peers of the WireGuard device, and gives each member
 * the best endpoint. Endpoints come from the members' profiles, from the seed, and from earlier
 * connections. */

#include "lib/base/error.h"
#include "lib/model/facts.h"
#include "lib/base/slice.h"
#include "wg/device.h"
#include "wg/path.h"
#include "wg/wg.h"

struct node_pool;
struct node_guests_problem;
struct node_mesh;
struct wire_path_key;

enum { NODE_MESH_HINTS_MAX = 64 };

struct node_mesh_hooks {
    void *context;
    /* The interface is up. With `failure`: it could not be made and never will be. */
    void (*ready)(void *context, const struct ppn_failure *failure);
    /* There is a new interface with the same name. Sockets on the old one receive nothing. */
    void (*reset)(void *context);
    /* The interface has the addresses of the last node_mesh_route. */
    void (*routed)(void *context);
};

/* NULL: out of memory. There is an interface from node_mesh_start to node_mesh_shut. At other times
 * no path is known, and only hints are kept for later. */
struct node_mesh *node_mesh_new(struct node_pool *pool, const struct node_mesh_hooks *hooks);
/* Starts to make the interface, with this WireGuard key. */
enum ppn_error node_mesh_start(struct node_mesh *mesh,
                               const uint8_t private_key[static WG_KEY_SIZE],
                               const struct wg_key *public_key,
                               struct ppn_failure *failure) PPN_CHECK;
bool node_mesh_started(const struct node_mesh *mesh);
/* remove: also deletes the interface, because this node left or was revoked. node_mesh_start may
 * follow. */
void node_mesh_shut(struct node_mesh *mesh, bool remove);
/* Sets the addresses of VMs that moved, each with the machine where its VM is. Takes over the list,
 * which came from malloc. */
void node_mesh_route(struct node_mesh *mesh, struct wg_single *singles, size_t count);
bool node_mesh_is_routed(const struct node_mesh *mesh);
/* This node leaves the pool: the interface is to end with the daemon. */
void node_mesh_leave(struct node_mesh *mesh);
/* Deletes the interface only after node_mesh_leave. NULL is allowed. */
void node_mesh_free(struct node_mesh *mesh);

/* Changes the WireGuard key of the device. */
void node_mesh_key(struct node_mesh *mesh, const uint8_t private_key[static WG_KEY_SIZE]);

/* The path core of a member. NULL: it gets no pings. */
const struct path *node_mesh_core(const struct node_mesh *mesh, const struct ppn_node_id *id);
/* The path in use to a member, if it is proven; else NULL. */
const struct path_candidate *node_mesh_proven_path(const struct node_mesh *mesh,
                                                   const struct ppn_node_id *id);
/* Whether the address is in a network of this machine. */
bool node_mesh_on_link(const struct node_mesh *mesh, const uint8_t address[static 16]);
bool node_mesh_whose_relay(const struct node_mesh *mesh, const struct ppn_endpoint *endpoint,
                           struct ppn_node_id *id);
/* See node_paths_seen. */
bool node_mesh_seen(const struct node_mesh *mesh, struct ppn_endpoint *endpoint);
/* See node_paths_tcp_endpoint. */
bool node_mesh_tcp_endpoint(const struct node_mesh *mesh, const struct ppn_endpoint *endpoint,
                            struct ppn_endpoint *tcp);
/* The network blocks UDP: no relay answers by UDP, but one does over TCP. If no relay answers at
 * all, they may just be off. */
bool node_mesh_udp_blocked(const struct node_mesh *mesh);

/* Whether the endpoint can belong to another machine (path_dialable). */
bool node_mesh_dialable(const struct node_mesh *mesh, const struct ppn_endpoint *endpoint);
/* Whether packets reach the member now, as far as the pings or WireGuard can tell. */
bool node_mesh_reaches(const struct node_mesh *mesh, const struct ppn_node_id *id);

/* Sends one PING to the member or to its relay. False: this machine cannot send it pings. */
bool node_mesh_ping(struct node_mesh *mesh, const struct ppn_node_id *id,
                    const struct ppn_endpoint *to, bool relay, uint64_t nonce);

/* The key of path packets to the member, until the members change. NULL: it gets no pings. */
const struct wire_path_key *node_mesh_pair_key(const struct node_mesh *mesh,
                                               const struct ppn_node_id *id);
/* os_raw_udp_broadcast from WireGuard's port. A failure is only logged. */
void node_mesh_broadcast(struct node_mesh *mesh, const char *interface,
                         const uint8_t source[static 16], uint16_t port, struct ppn_slice datagram);

/* Receives every authentic answer. The owner embeds it, and must not unlisten in the callback. */
struct node_mesh_listener {
    void (*answered)(void *context, const struct ppn_node_id *from, uint64_t nonce);
    /* May be NULL. Gets the other datagrams that begin like a path packet. Anybody can send them. */
    void (*received)(void *context, const struct ppn_endpoint *from, struct ppn_slice datagram);
    void *context;
    struct node_mesh_listener *next;
};
void node_mesh_listen(struct node_mesh *mesh, struct node_mesh_listener *listener);
void node_mesh_unlisten(struct node_mesh *mesh, const struct node_mesh_listener *listener);

/* The members changed: updates the peers. */
void node_mesh_members(struct node_mesh *mesh);
/* The endpoints that a node names in its profile. */
void node_mesh_candidates(struct node_mesh *mesh, const struct ppn_node_id *id,
                          const struct ppn_profile *profile);
/* An endpoint of a member from another source. The first NODE_MESH_HINTS_MAX are kept until there
 * is an interface. */
void node_mesh_hint(struct node_mesh *mesh, const struct ppn_node_id *id,
                    const struct ppn_endpoint *endpoint);
/* Treats the endpoint as the member's first public one, also for its relay. Port 0: no longer. */
void node_mesh_lead(struct node_mesh *mesh, const struct ppn_node_id *id,
                    const struct ppn_endpoint *lead);
/* The machine slept: its addresses may have changed, and no path is proven any more. */
void node_mesh_resumed(struct node_mesh *mesh);
/* Gossip probes replace most pings on a quiet path. */
void node_mesh_gossip(struct node_mesh *mesh, const struct ppn_node_id *id, enum path_gossip gossip);
/* Pings the paths to a member at the full rate, as if it had sent a probe request. */
void node_mesh_probe(struct node_mesh *mesh, const struct ppn_node_id *id);

/* Why the VMs of this machine have no IPv4 addresses in the mesh, and how to fix it.
 * NULL: they have addresses, or there is no mesh. */
const struct node_guests_problem *node_mesh_guests_problem(const struct node_mesh *mesh);

/* NONE: there is no interface. */
enum wg_backend node_mesh_backend(const struct node_mesh *mesh);
enum ppn_error node_mesh_status(const struct node_mesh *mesh, const struct ppn_node_id *id,
                                struct wg_peer_status *status) PPN_CHECK;
