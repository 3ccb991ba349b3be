// SPDX-License-Identifier: ISC
#pragma once

/* Checks an LMDB file before this process maps it. LMDB trusts its files: a truncated file kills
 * the process with SIGBUS, and damaged pages can crash it, too. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/error.h"

/* Checks directory/data.mdb; any damage is CORRUPT. A missing or empty file is fine: LMDB makes it.
 * Otherwise:
 * - Both meta pages must be valid.
 * - If the file is shorter than the newer meta page says, it is extended with zeros. This alone is
 *   not damage: LMDB may not write pages at the end that it freed at once.
 * - A child process reads every page, so that damage can crash only the child.
 * The checksums of values are checked later, when they are read.
 *
 * These are no damage: UNSUPPORTED, a sound store of 0.1.0; VERSION, a sound store with further
 * tables; any other error, the check itself could not run. */
enum ppn_error store_check(const char *directory, bool durable, uint64_t max_bytes,
                           struct ppn_failure *failure) PPN_CHECK;
