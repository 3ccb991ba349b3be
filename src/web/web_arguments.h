// SPDX-License-Identifier: ISC
#pragma once

/* Turns the fields of a request into arguments of `ppn`, by the table of commands. No field can
 * inject an option or be a path. No I/O. */

#include <jansson.h>
#include <stddef.h>

#include "lib/base/error.h"
#include "web/core/web_commands.h"

enum { WEB_SETTINGS_MAX = 32, WEB_ARGUMENTS_MAX = 16 + WEB_SETTINGS_MAX, WEB_FIELD_MAX = 2048 };

struct web_arguments {
    const char *list[WEB_ARGUMENTS_MAX + 1]; /* "ppn" first, NULL last */
    size_t count;
    /* Texts for WEB_UPLOAD_PATH and for standard input. They are borrowed from the fields, or NULL. */
    const char *secret, *input;
    char texts[WEB_ARGUMENTS_MAX][WEB_FIELD_MAX + 32];
};

/* Fails with NOT_FOUND if there is no such command, and with INVALID if a field is unknown, missing
 * or wrong. */
enum ppn_error web_arguments_make(const char *name, json_t *fields, struct web_arguments *arguments,
                                  struct ppn_failure *failure) PPN_CHECK;
