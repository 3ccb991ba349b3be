// SPDX-License-Identifier: ISC
#pragma once

/* Requests a download from this node's own API, which may forward the request, and writes the
 * answer into a socket as fast as it is read. The request has this machine's authority, so the
 * caller must check its own client's permissions. */

#include "api/api_request.h"
#include "lib/os/os_loop.h"
#include "node/pool/flows.h"

/* The caller embeds it, zeroed, and sets the first three fields. */
struct files_pipe {
    void *context;
    /* Called when the first bytes have arrived. They can be read from `fd`, which is closed after
     * the call. The stream ends only after a complete answer. Both functions are called from the
     * loop, and may close the pipe. */
    void (*began)(void *context, int fd);
    void (*failed)(void *context, const struct ppn_failure *failure);

    uint64_t sent_bytes;
    bool complete; /* the answer ended successfully, and all of it was sent */
    struct api_request *request;
    struct os_io io;
    int ends[2];
    size_t size, offset;
    uint8_t buffer[64 * 1024];
};

/* Close the pipe even after a failure. */
enum ppn_error files_pipe_open(struct files_pipe *pipe, const struct node_flows *flows,
                               const char *target, struct ppn_failure *failure) PPN_CHECK;
void files_pipe_close(struct files_pipe *pipe);
