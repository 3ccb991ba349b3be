// SPDX-License-Identifier: ISC
#pragma once

/* Finds the invite in a text that may also hold empty lines, quotes and the words of a mail. */

#include "base/slice.h"

enum { INPUT_INVITE_MAX = 2047, INPUT_INVITE_FILE_MAX = 64 * 1024 };

/* Says whether an invite is whole, and else why not. */
typedef enum ppn_error input_invite_check(const char *invite, struct ppn_failure *failure);

/* Gives the first whole invite of a text from input_text; it may be wrapped over several lines.
 * NOT_FOUND: nothing looks like one. Else the error of `check` for the first that does, which
 * begins in *line. */
enum ppn_error input_invite(struct ppn_slice text, input_invite_check *check,
                            char invite[static INPUT_INVITE_MAX + 1], uint32_t *line,
                            struct ppn_failure *failure) PPN_CHECK;
