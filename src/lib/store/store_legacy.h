// SPDX-License-Identifier: ISC
#pragma once

/* Reads the durable store of release 0.1.0, which store_open refuses. It writes no row, and no
 * daemon may use that store meanwhile. It may block, so call it only during start-up. */

#include "lib/base/error.h"
#include "lib/base/slice.h"

#define STORE_LEGACY_VMS "vms" /* VM records by id; no later release has this durable table */

/* Appends the value of `key` to the writer. `directory` is the folder that contains durable/. Fails
 * with NOT_FOUND if there is no such row or no store of 0.1.0, and with CORRUPT if the store or the
 * row is damaged. */
enum ppn_error store_legacy_get(const char *directory, const char *table, struct ppn_slice key,
                                struct ppn_writer *value, struct ppn_failure *failure) PPN_CHECK;
