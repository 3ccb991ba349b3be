// SPDX-License-Identifier: ISC
#pragma once

/* One step of the path core of a member. Carries out the updates that it returns. */

#include "node/mesh/paths_data.h"

struct member_path *node_paths_find(const struct node_paths *paths, const struct ppn_node_id *id);
/* The member whose relay has that address, or NULL. */
const struct member_path *node_paths_relay_at(const struct node_paths *paths,
                                              const struct ppn_endpoint *to);
/* Whether the member names that address as public. */
bool node_paths_public_at(const struct member_path *member, const struct ppn_endpoint *endpoint);

/* TOO_BIG: this machine's network refuses a packet of that size. For other errors the packet counts
 * as lost. */
enum ppn_error node_paths_send(struct node_paths *paths, const struct member_path *to,
                               const struct wire_path_key *key, struct wire_path_packet *packet,
                               const struct ppn_endpoint *endpoint);
void node_paths_step(struct node_paths *paths, struct member_path *member,
                     const struct path_event *event);
/* Sets the timer to the next deadline. Call it after the last step. */
void node_paths_arm(struct node_paths *paths);
