// SPDX-License-Identifier: ISC
#pragma once

/* Passes a key or a seed to a child process as a file descriptor, so that it appears on no command
 * line and on no disk. The caller closes *fd. Any thread may call these. */

#include <sys/types.h>

#include "lib/base/error.h"
#include "pool/keys/vm_key.h"

/* Makes a pipe that holds vm_key_text and can be read once. `user` may open it as /dev/fd/N; 0
 * means our own user. */
enum ppn_error vm_handover_key(const struct vm_key *key, enum vm_key_use use, uid_t user, int *fd,
                               struct ppn_failure *failure) PPN_CHECK;

/* Decrypts the seed of this folder into a read-only file in memory. */
enum ppn_error vm_handover_seed(const char *directory, const struct vm_key *key, int *fd,
                                struct ppn_failure *failure) PPN_CHECK;
