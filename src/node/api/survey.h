// SPDX-License-Identifier: ISC
#pragma once

/* Sends one request of the API to every other member or to one, in this node's
 * name, and gathers the answers. */

#include <jansson.h>

#include "base/id.h"

struct node_flows;
struct node_survey;

struct node_survey_config {
    const struct node_flows *flows;
    const char *path;        /* "/v1/tasks"; copied */
    const char *query;       /* or ""; copied */
    uint32_t features;       /* members that are known to lack one are left out */
    bool post;               /* else GET */
    const json_t *body;      /* of a POST, or NULL; copied */
    struct ppn_node_id only; /* zero: all */
    uint32_t patience_s;     /* with a silent member; 0: three seconds */
    void *context;
    /* `answer` may hold an "error"; NULL: the member is down or gave none in time. False ends the
     * survey early. */
    bool (*answered)(void *context, const struct ppn_node_id *member, json_t *answer);
    /* The survey is freed before this call. */
    void (*done)(void *context);
};

/* Calls back from the loop only. NULL: out of memory. */
struct node_survey *node_survey_begin(const struct node_survey_config *config);
/* Frees it, and calls nothing. */
void node_survey_cancel(struct node_survey *survey);
