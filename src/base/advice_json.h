// SPDX-License-Identifier: ISC
#pragma once

/* Advice and failures as JSON, which the API, stored tasks and the helper programs share. It is a
 * library of its own, so that the cores do not link jansson. */

#include <jansson.h>

#include "base/step.h"

/* Adds those of "cause_code", "next" and "other" that the advice has, and returns `object`, which may be
 * NULL. A step is {"action", "arguments", "command"} and perhaps "without_shell"; the last two let
 * a client word an action that it does not know. */
json_t *ppn_advice_add(json_t *object, const struct ppn_advice *advice);

/* The same as an object of its own under `key`, such as "reason_advice", unless there is no advice. */
json_t *ppn_advice_set(json_t *object, const char *key, const struct ppn_advice *advice);

/* Reads these fields. What is missing, malformed or unknown here is left as zeros. */
struct ppn_advice ppn_advice_read(const json_t *object);

/* {"code", "message"} and the advice. NULL: out of memory. */
json_t *ppn_failure_json(const struct ppn_failure *failure);

/* Reads a failure whose code and text have these keys. A code that only a newer version knows is
 * read as IO. False: there is no code, and *failure is unchanged. */
bool ppn_failure_read(const json_t *object, const char *code_key, const char *text_key,
                      struct ppn_failure *failure);
