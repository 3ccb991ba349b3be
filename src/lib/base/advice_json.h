// SPDX-License-Identifier: ISC
#pragma once

/* Converts advice and failures to and from JSON, for the API, stored tasks and the helper programs.
 * It is a separate library, so that the cores do not link jansson. */

#include <jansson.h>

#include "lib/base/step.h"

/* Adds the fields "cause_code", "next" and "other" if the advice has them, and returns `object`,
 * which may be NULL. A step is {"action", "arguments", "command"} and optionally "without_shell".
 * The last two fields let a client describe an action that it does not know. */
json_t *ppn_advice_add(json_t *object, const struct ppn_advice *advice);

/* Adds the same fields as a nested object under `key`, such as "reason_advice". It adds nothing if
 * there is no advice. */
json_t *ppn_advice_set(json_t *object, const char *key, const struct ppn_advice *advice);

/* Reads the fields that ppn_advice_add writes. A field that is missing, malformed or unknown to
 * this version is left as zeros. */
struct ppn_advice ppn_advice_read(const json_t *object);

/* Returns {"code", "message"} and the advice, or NULL if memory runs out. */
json_t *ppn_failure_json(const struct ppn_failure *failure);

/* Reads a failure whose code and text have these keys. A code that only a newer version knows is
 * read as IO. If there is no code, this returns false and leaves *failure unchanged. */
bool ppn_failure_read(const json_t *object, const char *code_key, const char *text_key,
                      struct ppn_failure *failure);
