// SPDX-License-Identifier: ISC
#pragma once

/* The name of a file may have any bytes, but JSON and terminals need clean UTF-8. So in its text, a
 * control character or a byte that is no UTF-8 becomes the private-use character U+EF00 + byte. So
 * do the bytes of such a character in the name itself, which gives each name a text of its own. */

#include "base/slice.h"

enum { INPUT_FILE_NAME_GROWTH = 3 }; /* a text has at most this many bytes for each of the name */

/* Both end their result with a NUL. False: it does not fit. */
bool input_file_name_escape(const char *name, char *text, size_t capacity);
bool input_file_name_unescape(const char *text, char *name, size_t capacity);
