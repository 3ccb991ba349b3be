// SPDX-License-Identifier: ISC
#pragma once

/* The seed's end of the join channel: TCP on the public port, open to anybody.
 * pool/admission/join_limits.h decides whom it accepts and for how long; this file carries out these
 * decisions. */

#include "lib/base/error.h"
#include "node/membership/join_hints.h"

struct node_join_server;
struct node_joins;
struct node_log;
struct node_pool;
struct node_time;

struct node_join_server_hooks {
    void *context;
    node_endpoint_fn *endpoint;
    /* Returns the socket of the API for remote admins. */
    const char *(*admin_socket)(void *context);
    /* Takes the request of a locked machine. *answer stays empty while the owner has not agreed. */
    enum ppn_error (*state_key)(void *context, const struct ppn_node_id *asker,
                                struct ppn_slice request, struct ppn_slice *answer,
                                struct ppn_failure *failure);
};

struct node_join_server_config {
    const struct node_pool *pool;
    struct node_time *time;
    struct node_log *log;
    struct node_joins *joins;
    struct node_join_server_hooks hooks;
};

/* NULL: out of memory. It accepts no connection before node_join_server_listen. */
struct node_join_server *node_join_server_new(const struct node_join_server_config *config);
/* EXISTS: the port is taken. */
enum ppn_error node_join_server_listen(struct node_join_server *server,
                                       struct ppn_failure *failure) PPN_CHECK;
/* Ends all sessions. It may listen again. NULL is allowed. */
void node_join_server_shut(struct node_join_server *server);
/* NULL is allowed. */
void node_join_server_free(struct node_join_server *server);
/* Whether it listens. */
bool node_join_server_up(const struct node_join_server *server);

/* Call it when the fold has changed: waiting joiners may have been admitted or denied. */
void node_join_server_members(struct node_join_server *server);
