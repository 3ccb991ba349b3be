// SPDX-License-Identifier: ISC
#pragma once

/* Lines of a settings file: KEY = VALUE. A '#' or ';' at the start of a line or after a blank
 * begins a comment. Quotes around a value are not part of it, and a '#' inside quotes does not
 * begin a comment. */

#include "lib/base/slice.h"

enum { INPUT_SETTINGS_FILE_MAX = 256 * 1024 };

/* The slices borrow from the line. */
struct input_setting {
    struct ppn_slice key, value;
    struct ppn_slice written; /* the value with its quotes and comment, as 0.2.0 read it */
};

/* Parses a line, which has no LF and ends at a NUL. Returns NOT_FOUND for a blank line or a
 * comment, and INVALID for a malformed line. */
enum ppn_error input_setting(struct ppn_slice line, struct input_setting *setting,
                             struct ppn_failure *failure) PPN_CHECK;
