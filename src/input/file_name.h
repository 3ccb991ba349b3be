// SPDX-License-Identifier: ISC
#pragma once

/* The name of a file may have any bytes, but JSON and terminals need clean UTF-8. So in its text, a
 * control character or a byte that is no UTF-8 becomes the private-use character U+EF00 + byte. So
 * do the bytes of such a character in the name itself, which gives each name a text of its own,
 * and those of a bidirectional control, with which "fdp.exe" would read as "exe.pdf". */

#include "base/slice.h"

enum { INPUT_FILE_NAME_GROWTH = 3 }; /* a text has at most this many bytes for each of the name */

/* The size of the character at `at` if it is a bidirectional control of Unicode, or a separator of
 * lines or paragraphs. Otherwise 0. */
size_t input_bidi_size(const char *at);
/* Replaces those, control characters, and bytes that are no UTF-8 by '?', in place. */
void input_clean(char *text);

/* A text for one name that Windows accepts: what it forbids becomes '_'. A `number` above 1 is put
 * before the extension, as in "offer (2).txt". False: it does not fit. */
bool input_file_name_for_windows(const char *name, unsigned number, char *text, size_t capacity);

/* Both end their result with a NUL. False: it does not fit. */
bool input_file_name_escape(const char *name, char *text, size_t capacity);
bool input_file_name_unescape(const char *text, char *name, size_t capacity);
