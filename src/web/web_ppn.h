// SPDX-License-Identifier: ISC
#pragma once

/* Runs `ppn` for a command, and converts its output into the lines that the web UI reads. It
 * blocks. */

#include <jansson.h>

#include "lib/base/error.h"
#include "web/web_arguments.h"

/* Sends one line to the web UI, and takes ownership of it. */
void web_ppn_tell(json_t *line);
json_t *web_ppn_error(const char *code, const char *message);
/* Takes ownership of `result`. */
json_t *web_ppn_done(json_t *result, const char *notes);

/* Runs `ppn`, sends its progress to the web UI, and returns the final line. In messages,
 * WEB_UPLOAD_PATH is replaced by `file_name`. */
json_t *web_ppn_run(const struct web_arguments *arguments, const char *file_name);
