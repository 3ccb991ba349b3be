// SPDX-License-Identifier: ISC
#pragma once

/* Forwards API requests to another node over the peer connection, and answers forwarded
 * requests. */

#include "api/api_request.h"
#include "lib/base/id.h"

struct node_flows;
struct node_link;
struct node_remote;
struct wire_peer_frame;

struct node_remote *node_remote_open(const struct node_flows *flows);
void node_remote_close(struct node_remote *remote);

/* Forwards a local request to another node and passes the answer on unchanged. A node never
 * forwards the request of another member, so the member that proved its key is always the asker. */
void node_remote_forward(struct node_remote *remote, struct api_request *request,
                         const struct ppn_node_id *to);
/* Ends the open requests of this member if it lost the right `operate`. */
void node_remote_rights(struct node_remote *remote, const struct ppn_node_id *member);
/* API_REQUEST of a member. */
void node_remote_frame(struct node_remote *remote, struct node_link *link,
                       const struct wire_peer_frame *frame);
