// SPDX-License-Identifier: ISC
#pragma once

/* Reads what `ppn-app logins` prints: lines of "PERSON TAB user TAB password". PERSON is the id of
 * a person, or a dash for a login of the owner. An empty password means that its user has changed
 * it. Any further column is for the recipe's own use. The guest may print anything. */

#include "lib/base/slice.h"

enum { APP_LOGINS_BYTES_MAX = 64 * 1024, APP_LOGINS_MAX = 512 };

/* The slices borrow from the text. They are UTF-8 without control characters. */
struct app_login {
    struct ppn_slice person; /* empty for the owner */
    struct ppn_slice user, password;
};

/* Removes the next login from *rest, skipping lines that are not logins or have no line ending.
 * Returns false at the end. */
bool app_login_next(struct ppn_slice *rest, struct app_login *login);
