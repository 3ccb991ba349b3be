// SPDX-License-Identifier: ISC
#pragma once

#include <jansson.h>

#include "placement/what_if.h"

struct node_flows;

enum node_what_if_result {
    NODE_WHAT_IF_SAFE,
    NODE_WHAT_IF_UNKNOWN, /* this node cannot tell, and the sentence says why */
    NODE_WHAT_IF_SILENT,  /* a machine with VMs is down already */
    NODE_WHAT_IF_AT_RISK
};

/* Whether the pool can lose any one machine. If not, it describes the machine whose loss would be
 * worst. */
struct node_what_if_verdict {
    enum node_what_if_result result;
    const char *code; /* "safe", "unknown", "silent", or the name of `kind` */
    struct ppn_node_id node_id;
    char node[PPN_NAME_MAX + 1];
    enum what_if_kind kind;    /* the kind of the worst effect */
    char vm[PPN_NAME_MAX + 1]; /* the VM that this effect concerns, or "" */
    char sentence[WHAT_IF_SENTENCE], fix[WHAT_IF_TEXT];
    struct ppn_advice advice;
};

/* Returns false if memory runs out. */
bool node_what_if(const struct node_flows *flows, struct node_what_if_verdict *verdict);

/* Returns the answer of GET /v1/what-if, or NULL if memory runs out. */
json_t *node_what_if_pool(const struct node_flows *flows);
