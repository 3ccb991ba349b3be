// SPDX-License-Identifier: ISC
#pragma once

/* Why a key cannot be had, for people: the cause and the command. */

#include "base/vm.h"
#include "keys/keys_core.h"

struct node_pool;

void node_keys_reason(const struct node_pool *pool, enum keys_why why, const struct keys_view *view,
                      char text[static PPN_REASON_MAX + 1]);
/* For a lock that another pool key opens. holds: a paper is held, which does not fit either. */
void node_keys_reason_foreign(const struct node_pool *pool, bool holds,
                              char text[static PPN_REASON_MAX + 1]);
