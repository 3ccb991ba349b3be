// SPDX-License-Identifier: ISC
#pragma once

/* The joiner's end of the join channel. It tries the seeds in turn, with backoff and jitter,
 * until one answers. Then it shows who asks whom, waits to be admitted, and receives the log. A
 * member that reaches no other member uses it, too, to get the entries that it missed. */

#include <stdbool.h>

#include "base/error.h"
#include "base/facts.h"
#include "base/id.h"

struct node_join_client;
struct node_log;
struct node_pool;

enum { NODE_JOIN_RETRY_FIRST_MS = 500, NODE_JOIN_RETRY_MAX_MS = 30000 };

struct node_join_client_hooks {
    void *context;
    /* A member was reached there, best first. */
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

/* NULL: out of memory. It asks nobody before node_join_client_start. */
struct node_join_client *node_join_client_new(const struct node_join_client_config *config);
/* With the options' seeds and token, else with the seeds of the first start; who was a member also
 * asks where it met others. Begins anew where it was started before. INVALID: the token is wrong;
 * NOT_FOUND: there is nobody to ask. */
enum ppn_error node_join_client_start(struct node_join_client *client, bool was_member,
                                      struct ppn_failure *failure) PPN_CHECK;
/* It may start again. NULL is allowed. */
void node_join_client_stop(struct node_join_client *client);
/* After the worker is closed. NULL is allowed. */
void node_join_client_free(struct node_join_client *client);
/* Whether it was started, and not stopped since. */
bool node_join_client_up(const struct node_join_client *client);

/* For status: where it stands, in words. */
const char *node_join_client_phase(const struct node_join_client *client);
/* What another member answered to a member that it takes for none, or "". The log decides, and a
 * machine that was revoked while it was off or cut off never gets that log. */
const char *node_join_client_refusal(const struct node_join_client *client);
