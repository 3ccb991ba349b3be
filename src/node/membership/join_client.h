// SPDX-License-Identifier: ISC
#pragma once

/* The joiner's end of the join channel. It tries the seeds in turn, with backoff and jitter, until
 * one answers. Then it shows the identities of both sides, waits to be admitted, and receives the
 * log. A member that reaches no other member uses it, too, to get the entries that it missed. */

#include <stdbool.h>

#include "lib/base/error.h"
#include "lib/model/facts.h"
#include "lib/base/id.h"

struct node_join_client;
struct node_log;
struct node_pool;

enum { NODE_JOIN_RETRY_FIRST_MS = 500, NODE_JOIN_RETRY_MAX_MS = 30000 };

struct node_join_client_hooks {
    void *context;
    /* Reports the endpoints where a member was reached, best first. */
    void (*reached)(void *context, const struct ppn_node_id *id,
                    const struct ppn_endpoint *endpoints, uint32_t count);
    /* This node is a member, and its log is as new as the seed's. */
    void (*joined)(void *context);
};

struct node_join_client_config {
    struct node_pool *pool; /* its phase changes while a machine joins */
    struct node_log *log;
    struct node_join_client_hooks hooks;
};

/* NULL: out of memory. It connects to no seed before node_join_client_start. */
struct node_join_client *node_join_client_new(const struct node_join_client_config *config);
/* Starts to join, or starts again. It uses the seeds and the token from the options, or else the
 * stored seeds. If there are none, a former member tries the stored endpoints of other members.
 * INVALID: the token is wrong; NOT_FOUND: there is no seed. */
enum ppn_error node_join_client_start(struct node_join_client *client, bool was_member,
                                      struct ppn_failure *failure) PPN_CHECK;
/* It can be started again later. NULL is allowed. */
void node_join_client_stop(struct node_join_client *client);
/* Call it after the worker is closed. NULL is allowed. */
void node_join_client_free(struct node_join_client *client);
/* For a member that sees no other member: asks the next seed, after a delay that grows with each
 * attempt. It does nothing while the client still waits for an answer, or if there is no seed. */
void node_join_client_ask(struct node_join_client *client);

enum { NODE_JOIN_TEXT = 256 };

/* The progress of the join, for `ppn status`. */
struct node_join_phase {
    const char *code; /* "joining", "waiting", "admitted", "refused" or "member" */
    char text[NODE_JOIN_TEXT];
    struct ppn_advice advice;
};
const struct node_join_phase *node_join_client_phase(const struct node_join_client *client);
/* The reason why another member refused this member, or "". It is only shown, because the log
 * decides who is a member. A machine that was revoked while it was offline never gets that entry,
 * so this text is its only notice. */
const char *node_join_client_refusal(const struct node_join_client *client);
struct ppn_advice node_join_client_refusal_advice(const struct node_join_client *client);
