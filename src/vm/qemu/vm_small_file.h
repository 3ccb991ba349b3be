// SPDX-License-Identifier: ISC
#pragma once

/* Reads the small files (base/vm_small.h) in a VM's folder, also while the guest changes them.
 * The functions block. */

#include "base/error.h"
#include "base/vm_small.h"

/* The file as it was at one instant; the caller frees *bytes. NOT_FOUND; CORRUPT: it is not whole;
 * BUSY: it never stood still. */
enum ppn_error vm_small_read(const char *directory, enum vm_small small, uint8_t **bytes,
                             size_t *size, struct ppn_failure *failure) PPN_CHECK;
/* The same for a copy under another name. */
enum ppn_error vm_small_read_copy(const char *directory, enum vm_small small, const char *name,
                                  uint8_t **bytes, size_t *size,
                                  struct ppn_failure *failure) PPN_CHECK;

/* A number that is another one after each change of the file. It is cheap enough for the loop. */
uint64_t vm_small_stamp(const char *directory, enum vm_small small);
