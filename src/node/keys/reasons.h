// SPDX-License-Identifier: ISC
#pragma once

/* Writes the message that tells the user why a VM cannot get its key, and what to do about it. The
 * next step is also returned as advice. */

#include "lib/base/advice.h"
#include "lib/model/vm.h"
#include "pool/keys/keys_core.h"

struct node_pool;

struct ppn_advice node_keys_reason(const struct node_pool *pool, enum keys_why why,
                                   const struct keys_view *view,
                                   char text[static PPN_REASON_MAX + 1]);
/* For a key that is sealed to another pool. `holds` means that a recovery phrase was entered, and
 * does not fit either. */
struct ppn_advice node_keys_reason_foreign(const struct node_pool *pool, bool holds,
                                           char text[static PPN_REASON_MAX + 1]);
