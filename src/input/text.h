// SPDX-License-Identifier: ISC
#pragma once

/* Text as editors save it. The folder `input` has one pure reader for each kind of thing that
 * people type or bring. A reader names the cause and the cure; its caller adds the file's name. */

#include "base/slice.h"

enum { INPUT_TEXT_GROWTH = 2 }; /* input_text writes at most this many bytes per input byte */

/* Appends the file without a byte order mark, with UTF-16 changed into UTF-8, and with every line
 * end as LF. Other bytes stay as they are, also if they are no UTF-8. */
void input_text(struct ppn_slice file, struct ppn_writer *out);

/* Whether the file begins with the byte order mark of UTF-16. */
bool input_is_utf16(struct ppn_slice file);

/* The file without the byte order mark of UTF-8. */
struct ppn_slice input_skip_mark(struct ppn_slice file);

/* How many bytes at the start are valid UTF-8. */
size_t input_utf8_size(struct ppn_slice text);

/* Appends a Unicode character as UTF-8. */
void input_write_character(struct ppn_writer *out, uint32_t character);

/* Takes the next line off *rest, and returns it without its LF. */
struct ppn_slice input_line(struct ppn_slice *rest);

/* Takes the next word off *rest. Blanks separate words: spaces, also no-break ones, tabs, CR and
 * LF. The word is empty at the end. */
struct ppn_slice input_word(struct ppn_slice *rest);

/* Without blanks at both ends. */
struct ppn_slice input_trim(struct ppn_slice text);

/* Without one pair of single or double quotes around all of it. */
struct ppn_slice input_unquote(struct ppn_slice text);

/* Whether the text begins with this, in small or capital letters. */
bool input_begins(struct ppn_slice text, const char *start);

/* Whether the text is this word, or has it anywhere, in small or capital letters. */
bool input_is(struct ppn_slice text, const char *word);
bool input_has(struct ppn_slice text, const char *word);

/* Where `part` first begins, in small or capital letters; text.size if nowhere. */
size_t input_find(struct ppn_slice text, const char *part);

/* Whether every byte is one of `letters`. */
bool input_only(struct ppn_slice text, const char *letters);

struct ppn_slice input_string(const char *text);

/* From byte `count` on; count <= text.size. */
struct ppn_slice input_after(struct ppn_slice text, size_t count);

/* Copies and adds a NUL. False: it was cut. */
bool input_copy(char *to, size_t capacity, struct ppn_slice text);

static inline char input_lower(uint8_t letter)
{
    return (char)(letter >= 'A' && letter <= 'Z' ? letter - 'A' + 'a' : letter);
}

#define INPUT_DIGITS  "0123456789"
#define INPUT_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
