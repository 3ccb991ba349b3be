// SPDX-License-Identifier: ISC
#pragma once

/* Passwords, passphrases and tokens, as people save, paste or type them. A secret is one line, and
 * the byte order marks and blanks at its ends are not part of it. */

#include "lib/base/error.h"
#include "lib/base/slice.h"

enum {
    INPUT_SECRET_MAX = 1024,
    INPUT_SECRET_FILE_MAX = 16 * 1024,
    INPUT_PASSWORD_LETTERS = 30 /* letters in a password that PPN generates, five bits each */
};

/* Gives the first non-blank line of a file as UTF-8, untrimmed, for input_secret_spelling. For
 * INVALID and TOO_BIG, the caller puts the file's name before the failure's text. */
enum ppn_error input_secret_line(struct ppn_slice file, char line[static INPUT_SECRET_MAX + 1],
                                 struct ppn_failure *failure) PPN_CHECK;

/* Removes byte order marks and blanks from the ends of `line`. Returns true if it removed
 * something. */
bool input_secret_trim(char *line);

/* Returns each spelling of `line` to try as a secret. Start with *cursor = 0; it returns false at
 * the end. The trimmed line comes first. A password from input_password is also recognised in
 * capitals, with other separators, and with o for 0 or l for 1. PPN 0.3.0 did not trim secrets, so
 * the untrimmed line follows, and then the secret with a byte order mark or a trailing space, which
 * a printout cannot show. */
bool input_secret_spelling(const char *line, unsigned *cursor, char *secret, size_t capacity);

/* Generates a password: groups of letters and digits that cannot be confused in print. */
void input_password(const uint8_t random[static INPUT_PASSWORD_LETTERS],
                    char password[static 2 * INPUT_PASSWORD_LETTERS]);
