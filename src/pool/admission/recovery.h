// SPDX-License-Identifier: ISC
#pragma once

/* The recovery keys that are valid now. The log has only their hashes. If a recovery needs several
 * keys, none of them is listed here: a key that cannot recover the pool on its own must not open a
 * disk or the join port on its own either. */

#include "pool/admission/admission.h"

/* Returns the number of hashes, which is 0 before the genesis. */
uint32_t admission_recovery_hashes(const struct admission *log,
                                   struct ppn_hash hashes[static ADMISSION_RECOVERY_MAX]);

bool admission_is_recovery_key(const struct admission *log, const struct admission_key *key);
