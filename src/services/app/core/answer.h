// SPDX-License-Identifier: ISC
#pragma once

/* Checks the JSON that a recipe's scripts `status` and `action` print; docs/reference/recipes.md has
 * its form. The guest may print anything. What is returned has only known keys with their types, each
 * list even if it is empty, and no character that controls a terminal or reverses text. */

#include <jansson.h>

#include "lib/base/error.h"
#include "lib/base/slice.h"

enum {
    APP_ANSWER_BYTES_MAX = 1024 * 1024,
    APP_LIST_MAX = 2048,
    APP_TEXT_MAX = 4096, /* a longer text is truncated */
    APP_WORD_MAX = 63
};

/* Whether the text is an identifier: a-z, 0-9, '-' and '_'. */
bool app_word_valid(const char *text);

/* The caller releases the result. If it is NULL, `why` describes the mistake without quoting the
 * text. */
json_t *app_status_read(struct ppn_slice text, struct ppn_failure *why);
json_t *app_result_read(struct ppn_slice text, struct ppn_failure *why);

/* Removes everything from a checked status that is not meant for the person with this id. The
 * permissions of the teams in the status's "teams" stay, so that list must have only the person's. */
void app_status_filter(json_t *status, const char *person);
/* Whether the status offers the action. If the action applies to an entry, the status must offer it
 * for the entry that `fields` name. */
bool app_status_offers(const json_t *status, const char *action, const json_t *fields);

/* The code of a checked result's "error". */
enum ppn_error app_error_code(const json_t *error);
