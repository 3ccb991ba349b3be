// SPDX-License-Identifier: ISC
#pragma once

/* A survey sends one API request to all other members, or to one of them, and gathers the answers.
 * The members see this node as the caller. It skips those that are too old (node/pool/too_old.h). */

#include <jansson.h>

#include "lib/base/id.h"
#include "lib/model/features.h"

struct node_flows;
struct node_survey;

struct node_survey_config {
    const struct node_flows *flows;
    const char *path;         /* "/v1/tasks"; copied */
    const char *query;        /* may be ""; copied */
    ppn_feature_set features; /* members without all of these features are skipped */
    bool post;                /* if false, the request is a GET */
    const json_t *body;       /* the body of a POST, or NULL; copied */
    struct ppn_node_id only;  /* the only member to ask, or zero for all members */
    uint32_t timeout_s;       /* timeout for a silent member; 0 means three seconds */
    void *context;
    /* Called for each member. `answer` may hold an "error", and is NULL if the member is down or
     * did not answer in time. Returning false ends the survey early. */
    bool (*answered)(void *context, const struct ppn_node_id *member, json_t *answer);
    /* The survey is freed before this call. */
    void (*done)(void *context);
};

/* The callbacks come only from the loop. Returns NULL if memory runs out. */
struct node_survey *node_survey_begin(const struct node_survey_config *config);
/* Frees the survey without calling any callback. */
void node_survey_cancel(struct node_survey *survey);
