// SPDX-License-Identifier: ISC
#pragma once

/* Members may run different versions of PPN. A program that does not know the version of an
 * entry accepts no later entry, so it would miss all later revocations. */

#include "lib/base/error.h"
#include "lib/base/slice.h"

struct node_pool;

/* REFUSED if the envelope holds a policy that allows an entry version that some member cannot read.
 * The failure names the members to upgrade. Every other envelope passes. */
enum ppn_error node_versions_check(const struct node_pool *pool, struct ppn_slice envelope,
                                   struct ppn_failure *failure) PPN_CHECK;
