// SPDX-License-Identifier: ISC
#pragma once

/* Passwords, passphrases and tokens, as people save, paste or type them. A secret is one line, and
 * the byte order marks and blanks at its ends are no part of it. */

#include "base/error.h"
#include "base/slice.h"

enum {
    INPUT_SECRET_MAX = 1024,
    INPUT_SECRET_FILE_MAX = 16 * 1024,
    INPUT_PASSWORD_LETTERS = 30 /* of a password that PPN makes; each has five bits */
};

/* The first line of a file that is not blank, in UTF-8. It is not trimmed yet, so that
 * input_secret_spelling can use it. INVALID and TOO_BIG complete "FILE ...". */
enum ppn_error input_secret_line(struct ppn_slice file, char line[static INPUT_SECRET_MAX + 1],
                                 struct ppn_failure *failure) PPN_CHECK;

/* Leaves the secret itself in `line`. True: it removed something. */
bool input_secret_trim(char *line);

/* What to try, in turn, on something that `line` should open. Start with *cursor = 0; false at the
 * end. The trimmed line comes first. A password of input_password is also found in capitals, with
 * other separators, and with o for 0 or l for 1. PPN 0.3.0 did not trim, so the line itself
 * follows, and then the secret with what a printed page cannot show. */
bool input_secret_spelling(const char *line, unsigned *cursor, char *secret, size_t capacity);

/* Groups of letters and digits that cannot be mistaken for each other on paper. */
void input_password(const uint8_t random[static INPUT_PASSWORD_LETTERS],
                    char password[static 2 * INPUT_PASSWORD_LETTERS]);
