// SPDX-License-Identifier: ISC
#pragma once

/* Classifies a piece of text. A `word` has `size` bytes, and is part of a C string. */

#include <stddef.h>

/* Spaces, quotes, brackets and the punctuation between words. Dots and hyphens belong to words. */
#define REPORT_SEPARATORS " \t\"'`=,;:/()[]{}<>"

char report_lower(char letter);

bool report_is_in_vocabulary(const char *word, size_t size);
/* Whether the word is a count, a size with its unit, a range, a date or a version. Such a word is
 * too short to be a key. */
bool report_is_number(const char *word, size_t size);
bool report_is_ipv4(const char *word, size_t size);
/* Hexadecimal digits and hyphens, as in a UUID. */
bool report_is_id(const char *word, size_t size);

/* Each function returns the size of the matching item at the start of the text, or 0. */
size_t report_word_size(const char *text);
size_t report_url_size(const char *text);     /* a URL, or anything with an @ */
size_t report_address_size(const char *text); /* an IPv6 or MAC address */
size_t report_time_size(const char *text);    /* as journalctl writes it with --output=short-iso */
