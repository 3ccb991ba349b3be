// SPDX-License-Identifier: ISC
#pragma once

/* A file name may contain any bytes, but JSON and terminals need clean UTF-8. So in the escaped
 * name, a control character or a byte that is not UTF-8 becomes the private-use character U+EF00 +
 * byte. Two more things are escaped byte by byte in the same way: such private-use characters in
 * the name itself, so that no two names get the same text; and bidirectional controls, with which
 * "fdp.exe" would read as "exe.pdf". */

#include "lib/base/slice.h"

enum { INPUT_FILE_NAME_GROWTH = 3 }; /* the most bytes of escaped text per byte of the name */

/* The size of the character at `at` if it is a bidirectional control of Unicode, or a separator of
 * lines or paragraphs. Otherwise 0. */
size_t input_bidi_size(const char *at);
/* Replaces those characters, control characters, and bytes that are not UTF-8 with '?', in
 * place. */
void input_clean(char *text);

/* Converts one name into a form that Windows accepts: forbidden characters become '_'. A `number`
 * above 1 is put before the extension, as in "offer (2).txt". Returns false if the result does not
 * fit. */
bool input_file_name_for_windows(const char *name, unsigned number, char *text, size_t capacity);

/* Both functions end their result with a NUL. They return false if it does not fit. */
bool input_file_name_escape(const char *name, char *text, size_t capacity);
bool input_file_name_unescape(const char *text, char *name, size_t capacity);
