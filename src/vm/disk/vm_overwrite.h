// SPDX-License-Identifier: ISC
#pragma once

/* Overwrites a file with zeros, in steps: one sync at the end would hold up the syncs of all guests.
 * Holes stay holes, so it takes no room. */

#include <stdbool.h>
#include <stdint.h>

enum { VM_OVERWRITE_STEP_BYTES = 16 << 20 };
#define VM_OVERWRITE_END UINT64_MAX

/* Writes and syncs one step from *offset on, and adds its size to *written_bytes. *offset becomes the
 * start of the next step, or VM_OVERWRITE_END. It blocks. False: see errno. */
bool vm_overwrite_step(int fd, uint64_t *offset, uint64_t *written_bytes);
