// SPDX-License-Identifier: ISC
#pragma once

/* One POST to another member, with a JSON object each way. */

#include <jansson.h>

#include "node/peers/peers.h"

/* The caller embeds this struct, zeroed, and sets the fields of the first group. */
struct node_question {
    size_t answer_max; /* bytes */
    void *context;
    /* Called once, from the loop. If both arguments are NULL, no complete answer came. */
    void (*answered)(void *context, const json_t *answer, const struct ppn_failure *failure);

    struct node_exchange exchange;
    char *text;
    size_t size;
};

/* Takes over `body`. Returns false if nothing was sent; `answered` is then not called. */
bool node_question_ask(struct node_question *question, struct node_peers *peers,
                       const struct ppn_node_id *to, const char *path, json_t *body);
/* Cancels the request, and `answered` is not called. It may be called twice. */
void node_question_close(struct node_question *question);
/* Like node_question_close, but the member still handles the request. */
void node_question_leave(struct node_question *question);

/* Reads an error's name and its text from these keys. False: there is no error. */
bool node_failure_read(const json_t *object, const char *code_key, const char *text_key,
                       struct ppn_failure *failure);
