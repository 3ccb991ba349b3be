// SPDX-License-Identifier: ISC
#pragma once

/* One POST to another member, with a JSON object each way. */

#include <jansson.h>

#include "node/peers/peers.h"

/* Its owner embeds it, zeroed, and sets the fields of the first group. */
struct node_question {
    size_t answer_max; /* bytes */
    void *context;
    /* Once, from the loop. With neither `answer` nor `failure`, no whole answer came. */
    void (*answered)(void *context, const json_t *answer, const struct ppn_failure *failure);

    struct node_exchange exchange;
    char *text;
    size_t size;
};

/* `body` is taken over. False: it was not sent, and `answered` does not come. */
bool node_question_ask(struct node_question *question, struct node_peers *peers,
                       const struct ppn_node_id *to, const char *path, json_t *body);
/* `answered` does not come. Repeatable. */
void node_question_close(struct node_question *question);
/* The same, but the member still handles the request. */
void node_question_leave(struct node_question *question);

/* Reads an error's name and its text from these keys. False: there is no error. */
bool node_failure_read(const json_t *object, const char *code_key, const char *text_key,
                       struct ppn_failure *failure);
