// SPDX-License-Identifier: ISC
#pragma once

/* Finds the invite in a text that may also contain empty lines, quotes and the rest of an email. */

#include "lib/base/slice.h"

enum { INPUT_INVITE_MAX = 2047, INPUT_INVITE_FILE_MAX = 64 * 1024 };

/* Checks that an invite is complete, and otherwise says why not. */
typedef enum ppn_error input_invite_check(const char *invite, struct ppn_failure *failure);

/* Finds the first complete invite, which may be wrapped over lines, in a text from input_text.
 * Returns NOT_FOUND if nothing looks like an invite. Any other error comes from `check` for the
 * first candidate, and *line is the line on which that candidate begins. */
enum ppn_error input_invite(struct ppn_slice text, input_invite_check *check,
                            char invite[static INPUT_INVITE_MAX + 1], uint32_t *line,
                            struct ppn_failure *failure) PPN_CHECK;
