// SPDX-License-Identifier: ISC
#pragma once

/* LMDB keeps replaced and deleted values in its free pages, and in the unused parts of other pages.
 * That matters when such a value was a secret. */

#include "lib/store/store.h"

/* Rewrites the durable file with only its current values, and overwrites the old file. It runs
 * after all batches that were submitted before it, and needs free space for a second copy. Reads
 * continue meanwhile. `done` is as for store_commit. After an error, no value is lost. */
void store_erase_old_values(struct store *store, store_done_fn *done, void *context);
