// SPDX-License-Identifier: ISC
#pragma once

/* Finds out why the appliance did not start. The error of libguestfs names no cause, so this picks
 * the most useful line from the output of supermin, QEMU and the appliance's console. */

#include <stddef.h>

/* A cause leaves space in a struct ppn_failure for the machine's name and the next step. */
enum { FILES_CAUSE_MAX = 128, FILES_CONSOLE_LINE_MAX = 512 };

/* Starts zeroed. */
struct files_console {
    char line[FILES_CONSOLE_LINE_MAX]; /* the line that has not ended yet */
    size_t size;
    char cause[FILES_CAUSE_MAX];
    size_t rank; /* higher for a more useful cause */
};

/* Takes the next bytes of the output. They need not end with a line. */
void files_console_add(struct files_console *console, const char *bytes, size_t size);
/* Writes one line with the cause and the next step. `error` is the error of libguestfs. */
void files_console_explain(struct files_console *console, const char *error, char *text,
                           size_t capacity);
