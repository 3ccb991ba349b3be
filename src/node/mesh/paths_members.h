// SPDX-License-Identifier: ISC
#pragma once

/* Gives the members and their endpoints to the path cores. */

#include "lib/model/facts.h"
#include "lib/base/id.h"
#include "wg/wg.h"

struct node_paths;

/* All functions except node_paths_fallback accept NULL for `paths`. */

/* The members or their rights changed. */
void node_paths_members(struct node_paths *paths);
/* A member's own endpoints, and the ports of its relay. */
void node_paths_profile(struct node_paths *paths, const struct ppn_node_id *id,
                        const struct ppn_profile *profile);
/* See node_mesh_lead. */
void node_paths_lead(struct node_paths *paths, const struct ppn_node_id *id,
                     const struct ppn_endpoint *lead);
/* The endpoint and the counters that WireGuard has for a member. */
void node_paths_observed(struct node_paths *paths, const struct ppn_node_id *id,
                         const struct wg_peer_status *seen);
/* A member was reached at this endpoint before its profile was known. */
void node_paths_hint(struct node_paths *paths, const struct ppn_node_id *id,
                     const struct ppn_endpoint *endpoint);
/* Own addresses or the default route changed, or the machine slept. No path is proven any more. */
void node_paths_network_changed(struct node_paths *paths);

/* The bridges changed. udp_works: UDP works again. */
void node_paths_fallback(struct node_paths *paths, bool udp_works);
