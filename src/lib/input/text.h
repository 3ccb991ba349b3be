// SPDX-License-Identifier: ISC
#pragma once

/* Reads text as editors save it. The folder `input` has one pure reader for each kind of input that
 * people type or supply. A reader's error names the cause and the fix, and its caller adds the file
 * name. */

#include "lib/base/error.h"
#include "lib/base/slice.h"

enum { INPUT_TEXT_GROWTH = 2 }; /* input_text writes at most this many bytes per input byte */

/* Appends the file without a byte order mark, and with every line ending as LF. It is converted only
 * if its mark says UTF-16, and then fails as input_decode does. Otherwise its bytes are unchanged,
 * even if they are not UTF-8, so that each reader can name the line or the value that it refuses. */
enum ppn_error input_text(struct ppn_slice file, struct ppn_writer *out,
                          struct ppn_failure *failure);

/* Appends bytes in this encoding as UTF-8. After a failure, `out` has the text before the fault, and
 * the message follows the file's name: "is cut off ...". iconv loads a module of the C library, so
 * this does not work in a confined helper. */
enum ppn_error input_decode(const char *encoding, struct ppn_slice bytes, struct ppn_writer *out,
                            struct ppn_failure *failure);

/* Whether the file begins with the byte order mark of UTF-16. */
bool input_is_utf16(struct ppn_slice file);

/* The file without the byte order mark of UTF-8. */
struct ppn_slice input_skip_mark(struct ppn_slice file);

/* How many bytes at the start are valid UTF-8. */
size_t input_utf8_size(struct ppn_slice text);

/* Appends a Unicode character as UTF-8. */
void input_write_character(struct ppn_writer *out, uint32_t character);

/* Removes the next line from *rest, and returns it without its LF. */
struct ppn_slice input_line(struct ppn_slice *rest);

/* Removes the next word from *rest, and returns it. Words are separated by spaces (including
 * no-break spaces), tabs, CR and LF. At the end, the word is empty. */
struct ppn_slice input_word(struct ppn_slice *rest);

/* Returns the text without leading and trailing white space. */
struct ppn_slice input_trim(struct ppn_slice text);

/* Returns the text without one enclosing pair of single or double quotes. */
struct ppn_slice input_unquote(struct ppn_slice text);

/* Whether the text begins with `start`, ignoring case. */
bool input_begins(struct ppn_slice text, const char *start);

/* Whether the text is this word, or contains it, ignoring case. */
bool input_is(struct ppn_slice text, const char *word);
bool input_has(struct ppn_slice text, const char *word);

/* Returns the index at which `part` first occurs, ignoring case, or text.size if it does not. */
size_t input_find(struct ppn_slice text, const char *part);

/* Whether every byte is one of `letters`. */
bool input_only(struct ppn_slice text, const char *letters);

struct ppn_slice input_string(const char *text);

/* Returns the text from byte `count` on. Requires count <= text.size. */
struct ppn_slice input_after(struct ppn_slice text, size_t count);

/* Copies the text and adds a NUL. Returns false if it was truncated. */
bool input_copy(char *to, size_t capacity, struct ppn_slice text);

static inline char input_lower(uint8_t letter)
{
    return (char)(letter >= 'A' && letter <= 'Z' ? letter - 'A' + 'a' : letter);
}

#define INPUT_DIGITS  "0123456789"
#define INPUT_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
