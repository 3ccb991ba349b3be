// SPDX-License-Identifier: ISC
#pragma once

/* The password of a VM's user. */

#include <stdbool.h>

#include "lib/model/vm.h"

/* Asks twice for a password, on the terminal, and makes its hash (crypt(5)). False: it failed and
 * printed the reason. */
bool cli_login_password(const char *command, char hash[static PPN_PASSWORD_HASH_MAX + 1]);
/* The same for the password in a file. */
bool cli_login_password_file(const char *path, char hash[static PPN_PASSWORD_HASH_MAX + 1]);
