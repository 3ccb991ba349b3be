// SPDX-License-Identifier: ISC
#pragma once

/* Notes in the history each request that changes something or opens a guest. Of a body it takes
 * only the name of a new VM.
 *
 * A request is noted where the person asks. One that begins a task is not: the task has an entry on
 * its own node, which learns the person from here. A request of a member is noted only if that
 * member is too old to have a history. */

#include "api/api_request.h"

struct node_flows;
struct node_requests;

/* NULL: out of memory. */
struct node_requests *node_requests_open(const struct node_flows *flows);
/* Before the history closes. Open requests are noted as unknown. NULL is allowed. */
void node_requests_close(struct node_requests *requests);

/* `began` and `ended` of the backend; the context is the struct node_flows. */
void *node_requests_began(void *context, const struct api_request *request);
void node_requests_ended(void *context, const struct api_outcome *outcome);
