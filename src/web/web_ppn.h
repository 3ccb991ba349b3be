// SPDX-License-Identifier: ISC
#pragma once

/* Runs `ppn` for a command, and puts what it prints into the lines that the page reads. It blocks. */

#include <jansson.h>

#include "base/error.h"
#include "web/web_arguments.h"

/* Sends one line to the page, and takes it over. */
void web_ppn_tell(json_t *line);
json_t *web_ppn_error(const char *code, const char *message);
/* Takes `result` over. */
json_t *web_ppn_done(json_t *result, const char *notes);

/* Runs `ppn`, sends its progress to the page, and returns the final line. In messages,
 * WEB_UPLOAD_PATH is replaced by `file_name`. */
json_t *web_ppn_run(const struct web_arguments *arguments, const char *file_name);
