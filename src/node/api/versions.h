// SPDX-License-Identifier: ISC
#pragma once

/* Members may run different versions of PPN. A program that does not know the version of an
 * entry accepts no later entry, so it would miss all later revocations. */

#include "base/error.h"
#include "base/slice.h"

struct node_pool;

/* REFUSED when the envelope holds a policy that allows a higher version of entries than every
 * member's program reads: names those to upgrade. Anything else is fine here. */
enum ppn_error node_versions_check(const struct node_pool *pool, struct ppn_slice envelope,
                                   struct ppn_failure *failure) PPN_CHECK;
