// SPDX-License-Identifier: ISC
#pragma once

/* The SSH keys and the password for a new VM. */

#include <jansson.h>
#include <stdbool.h>

#include "base/vm.h"

/* Adds the person's public keys, of ~/.ssh and of the agent, to the array of texts: at most
 * PPN_SSH_KEYS_MAX in all. Under sudo it reads the keys of the calling user. Finding no key is
 * fine, because ppn ssh needs none. */
void cli_login_keys(json_t *keys);

/* Asks twice for a password, on the terminal, and makes its hash (crypt(5)). False: it failed and
 * printed the reason. */
bool cli_login_password(char hash[static PPN_PASSWORD_HASH_MAX + 1]);
