// SPDX-License-Identifier: ISC
#pragma once

/* Connects the session of an admin to the part of this node's API that is for admins (serve.c
 * lists it). The caller owns the encrypted channel to the admin. */

#include "lib/base/error.h"
#include "lib/base/slice.h"

struct os_loop;
struct node_admin_pipe;

struct node_admin_pipe_config {
    struct os_loop *loop;
    const char *socket; /* of that part of the API */
    void *context;
    /* Both callbacks may close the pipe. */
    /* Delivers at most WIRE_JOIN_DATA_MAX bytes from the API. Return true to get more. Return false
     * to pause, or after closing the pipe. */
    bool (*on_data)(void *context, struct ppn_slice bytes);
    /* The API closed the connection. The pipe is already freed. */
    void (*on_end)(void *context);
};

enum ppn_error node_admin_pipe_open(const struct node_admin_pipe_config *config,
                                    struct node_admin_pipe **pipe,
                                    struct ppn_failure *failure) PPN_CHECK;

/* FULL: too many bytes wait for the API; CLOSED. */
enum ppn_error node_admin_pipe_write(struct node_admin_pipe *pipe,
                                     struct ppn_slice bytes) PPN_CHECK;

/* Continues to read after on_data returned false. */
void node_admin_pipe_resume(struct node_admin_pipe *pipe);

/* NULL is allowed. */
void node_admin_pipe_close(struct node_admin_pipe *pipe);
