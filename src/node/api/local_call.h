// SPDX-License-Identifier: ISC
#pragma once

/* A call to this node's own API, for a task that is built from existing routes. It is checked, forwarded
 * and recorded in the history like a request of `ppn`. A call has at most one open request, and no
 * timeout. */

#include <jansson.h>

#include "api/api_request.h"
#include "lib/os/os_loop.h"

struct node_flows;

enum { NODE_LOCAL_ANSWER_MAX = 4 * 1024 * 1024 };

/* The caller embeds this struct, zeroed, and sets the fields of the first group. All callbacks come
 * from the loop, and may close the call or send its next request. */
struct node_local_call {
    const struct node_flows *flows;
    struct api_actor actor;
    void *context;
    /* Called once for each request, with the answer (of a stream, its last line) or a failure. */
    void (*answered)(void *context, json_t *answer, const struct ppn_failure *failure);
    /* If set, the route is a console, and this callback gets its output. The end of the console is
     * reported as a failure. */
    void (*received)(void *context, struct ppn_slice bytes);

    struct api_request *request;
    struct os_closure pump;
    char *text;
    size_t size;
};

/* Cancels the open request, if any, and sends this one. The route must accept the entire body
 * immediately. */
void node_local_call_send(struct node_local_call *call, enum api_method method, const char *target,
                          struct ppn_slice body);
/* Sends input to a console. Input that the console cannot accept now is lost. */
void node_local_call_write(struct node_local_call *call, struct ppn_slice bytes);
/* Cancels the request without a callback. It may be called twice. */
void node_local_call_close(struct node_local_call *call);
