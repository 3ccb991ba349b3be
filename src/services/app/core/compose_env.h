// SPDX-License-Identifier: ISC
#pragma once

/* The variables of a Compose file: its .env, and $NAME, ${NAME}, ${NAME:-default}, ${NAME:?error},
 * ${NAME:+other} and their forms without the colon. The engine in the guest does the same again,
 * with the same .env, so this machine's environment does not count. */

#include "services/app/core/recipe_yaml.h"

enum {
    APP_ENV_FILE_MAX = 256 * 1024,
    APP_ENV_VARIABLES_MAX = 10000,
    APP_ENV_NESTING_MAX = 8, /* the depth of ${A:-${B:-...}} */
    APP_ENV_NAME_SHOWN = 64
};

/* The value of $PWD, which is the Compose file's folder. It differs from a plain dot, because Docker
 * gets an absolute path, and some keys accept no other. */
#define APP_ENV_PWD "./."

struct app_env {
    const struct app_env *outer; /* for an env_file: the variables before it; the caller sets it */
    struct app_mistake warning;  /* about values that lose a part to an unescaped dollar sign */
    size_t count;
    struct {
        struct ppn_slice name, value; /* these point into `bytes` */
    } variables[APP_ENV_VARIABLES_MAX];
    uint8_t bytes[2 * APP_ENV_FILE_MAX];
};

/* Accepts UTF-8 or UTF-16, with any line endings. An empty file gives no variables. */
bool app_env_read(struct app_env *env, struct ppn_slice file, struct app_mistake *mistake);

/* The result is empty if the variable is not set. */
struct ppn_slice app_env_value(const struct app_env *env, const char *name);
bool app_env_is_set(const struct app_env *env, const char *name);

/* Appends the text with its variables replaced. A variable without a value or a default counts as
 * empty, and its name is written to `unset` if `unset` is still empty. Returns false if a ${ is
 * malformed, or a required variable is missing. */
bool app_env_expand(const struct app_env *env, struct ppn_slice text, struct ppn_writer *out,
                    char unset[static APP_ENV_NAME_SHOWN], struct ppn_failure *failure);
