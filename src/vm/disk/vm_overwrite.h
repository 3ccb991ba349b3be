// SPDX-License-Identifier: ISC
#pragma once

/* Overwrites a file with zeros. It works in steps, because one large sync at the end would delay
 * the syncs of all guests. Holes are skipped, so it needs no extra disk space. */

#include <stdint.h>

enum { VM_OVERWRITE_STEP_BYTES = 16 << 20 };
#define VM_OVERWRITE_END UINT64_MAX

/* Writes and syncs one step, starting at *offset, and adds its size to *written_bytes. *offset
 * becomes the start of the next step, or VM_OVERWRITE_END. It blocks. On failure, it returns false
 * and sets errno. */
bool vm_overwrite_step(int fd, uint64_t *offset, uint64_t *written_bytes);
