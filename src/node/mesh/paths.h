// SPDX-License-Identifier: ISC
#pragma once

/* Finds a path to each member: runs one path core (wg/path.h) for each, and sends and receives its
 * path packets and probe requests. The result goes to mesh.c, which alone changes the WireGuard
 * device. paths_members.h tells it the members and their endpoints. */

#include "lib/base/error.h"
#include "lib/model/facts.h"
#include "lib/base/id.h"
#include "wg/path.h"
#include "wg/wg.h"
#include "pool/wire/path.h"

struct node_pool;
struct node_networks;
struct node_paths;

struct node_paths_config {
    const struct node_pool *pool;
    const struct node_networks *networks; /* the caller keeps them up to date */
    bool behind_nat;                      /* it needs keepalives and the TCP fallback */
    void *context;
    /* Gets a WG_EVENT_PATH when a path to a member is proven or changes. */
    void (*on_event)(void *context, const struct wg_event *event);
    /* Gets every authentic answer. */
    void (*on_answer)(void *context, const struct ppn_node_id *from, uint64_t nonce);
    /* Gets the datagrams that are not path packets of this version. */
    void (*on_other)(void *context, const struct ppn_endpoint *from, struct ppn_slice datagram);
};

/* PERMISSION: this process may not use raw sockets. NO_MEMORY. */
enum ppn_error node_paths_open(const struct node_paths_config *config, struct node_paths **paths,
                               struct ppn_failure *failure) PPN_CHECK;

/* All functions below accept NULL for `paths`. */

void node_paths_close(struct node_paths *paths);
/* There is a new mesh interface: opens the sockets on it again. */
void node_paths_rebind(struct node_paths *paths);

/* See node_mesh_gossip and node_mesh_probe. */
void node_paths_gossip(struct node_paths *paths, const struct ppn_node_id *id,
                       enum path_gossip gossip);
void node_paths_probe(struct node_paths *paths, const struct ppn_node_id *id);
/* See node_mesh_ping. */
bool node_paths_ping(struct node_paths *paths, const struct ppn_node_id *id,
                     const struct ppn_endpoint *to, bool relay, uint64_t nonce);
/* See node_mesh_pair_key and node_mesh_broadcast. */
const struct wire_path_key *node_paths_key(const struct node_paths *paths,
                                           const struct ppn_node_id *id);
void node_paths_broadcast(struct node_paths *paths, const char *interface,
                          const uint8_t source[static 16], uint16_t port,
                          struct ppn_slice datagram);

/* This node's address and port as others see them. False: not known, or not the same for all. */
bool node_paths_seen(const struct node_paths *paths, struct ppn_endpoint *endpoint);
/* For an endpoint on the loopback that belongs to a bridge: the relay's end of the TCP connection.
 * False: the endpoint belongs to no bridge. */
bool node_paths_tcp_endpoint(const struct node_paths *paths, const struct ppn_endpoint *endpoint,
                             struct ppn_endpoint *tcp);
/* The network blocks UDP, and at least one relay is connected over TCP. */
bool node_paths_blocked(const struct node_paths *paths);
/* path_next_endpoint for any member, also for one that gets no pings. */
bool node_paths_next_endpoint(const struct node_paths *paths, const struct ppn_node_id *id,
                              const struct path_peer *peer, struct ppn_endpoint *next);
/* The path core of a member. NULL: there is none, or its endpoints are not known yet. */
const struct path *node_paths_core(const struct node_paths *paths, const struct ppn_node_id *id);
/* The member whose relay has this endpoint. */
bool node_paths_whose_relay(const struct node_paths *paths, const struct ppn_endpoint *endpoint,
                            struct ppn_node_id *id);
