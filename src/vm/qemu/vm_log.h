// SPDX-License-Identifier: ISC
#pragma once

/* Reading and bounding a VM's serial log, which QEMU appends to by itself. Any thread may call
 * these. Only the last lines, which are in the page cache, are read in the loop. */

#include <stddef.h>
#include <stdint.h>

#include "lib/base/error.h"

/* base: how many bytes were cut off at the front since the log began. */
enum ppn_error vm_log_read(const char *directory, uint64_t base, uint64_t offset, uint8_t *bytes,
                           size_t capacity, size_t *size, uint64_t *next_offset) PPN_CHECK;
uint64_t vm_log_end(const char *directory, uint64_t base);
/* If the log is longer than `max`, keeps its last max / 2 bytes and adds the removed size to *base.
 * Output that the guest writes meanwhile may be lost. */
void vm_log_trim(const char *directory, uint64_t max, uint64_t *base);
