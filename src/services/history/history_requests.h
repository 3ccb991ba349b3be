// SPDX-License-Identifier: ISC
#pragma once

/* Records in the history each request that changes something or opens a guest. From the body it
 * takes only the name of a new VM.
 *
 * A request is recorded on the node where the user makes it. A request that begins a task is not
 * recorded: the task has an entry on its own node, which receives the user's name. A request from a
 * member is recorded only if that member's release has no history. */

#include "api/api_request.h"

struct node_flows;
struct node_requests;

/* Returns NULL if memory runs out. */
struct node_requests *node_requests_open(const struct node_flows *flows);
/* Call this before the history closes. Open requests are recorded as unknown. NULL is allowed. */
void node_requests_close(struct node_requests *requests);

/* `began` and `ended` of the backend; the context is the struct node_flows. */
void *node_requests_began(void *context, const struct api_request *request);
void node_requests_ended(void *context, const struct api_outcome *outcome);
