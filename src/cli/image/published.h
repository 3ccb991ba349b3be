// SPDX-License-Identifier: ISC
#pragma once

/* Pure readers for what publishers put on their servers: checksum files and folder listings. */

#include "lib/base/slice.h"

enum { CLI_CHECKSUM_MAX = 128, CLI_FILE_NAME_MAX = 255 };

/* Whether the text is a SHA-256 or SHA-512 in hexadecimal. */
bool cli_is_checksum(struct ppn_slice text);

/* Whether a file that begins like this is HTML or XML. No disk or archive begins that way. */
bool cli_is_web_page(struct ppn_slice start);

/* Finds the file's SHA-256 or SHA-512, in lower case. It reads "SUM  FILE", "SUM *FILE" and
 * "SHA256 (FILE) = SUM", also inside a PGP message, and a list that is nothing but one sum. */
bool cli_find_checksum(struct ppn_slice list, const char *file,
                       char checksum[static CLI_CHECKSUM_MAX + 1]);

/* Finds the highest version among the names in a listing, HTML or plain, that match the pattern.
 * Each '*' in it stands for a version: a digit, then digits, dots and hyphens. */
bool cli_find_newest(struct ppn_slice listing, const char *pattern,
                     char name[static CLI_FILE_NAME_MAX + 1]);
