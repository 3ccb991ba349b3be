// SPDX-License-Identifier: ISC
#pragma once

/* Admin keys as files. They are on the machine of the admin who signs: a laptop that is not a
 * member, a USB stick, or the node that founded the network. Only the command that signs reads the
 * key. The key never goes to a daemon, into arguments or into the environment. */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "pool/admission/crypto.h"
#include "pool/admission/keyfile.h"
#include "lib/base/error.h"

/* Asks the user for the passphrase of the file at `path` and writes it into `text`, with a NUL at
 * the end. False: nobody can be asked, or nobody answered. */
typedef bool admin_ask_fn(void *context, const char *path,
                          char text[static ADMISSION_PASSPHRASE_MAX + 1]);

/* Reads a key file. It was written by admin_key_create, or holds the 32 raw bytes of a founding
 * node's key. The Argon2id cost in the file decides how long this takes. NOT_FOUND, PERMISSION
 * (others can read the file), CORRUPT, UNAUTHORIZED (wrong passphrase, or nobody to ask), IO. Wipe
 * the pair after use. */
enum ppn_error admin_key_read(const char *path, admin_ask_fn *ask, void *context,
                              struct admission_keypair *pair,
                              struct ppn_failure *failure) PPN_CHECK;

/* The public key alone; needs no passphrase. */
enum ppn_error admin_key_public(const char *path, struct admission_key *key, bool *locked,
                                struct ppn_failure *failure) PPN_CHECK;

/* Generates a new key and writes it with mode 0600, encrypted unless passphrase is NULL. EXISTS:
 * there is such a file already; it is never changed. */
enum ppn_error admin_key_create(const char *path, const char *passphrase, struct admission_key *key,
                                struct ppn_failure *failure) PPN_CHECK;
