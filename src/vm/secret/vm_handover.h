// SPDX-License-Identifier: ISC
#pragma once

/* Gives a secret to a child process as a descriptor, so that it is in no argument and on no disk.
 * The caller closes *fd. Any thread. */

#include <sys/types.h>

#include "base/error.h"
#include "keys/vm_key.h"

/* A pipe with vm_key_text in it, which can be read once. `user` may open it as /dev/fd/N; 0: our
 * own user. */
enum ppn_error vm_handover_key(const struct vm_key *key, enum vm_key_use use, uid_t user, int *fd,
                               struct ppn_failure *failure) PPN_CHECK;

/* The sealed seed of this folder, opened into a read-only file in memory. */
enum ppn_error vm_handover_seed(const char *directory, const struct vm_key *key, int *fd,
                                struct ppn_failure *failure) PPN_CHECK;
