// SPDX-License-Identifier: ISC
#pragma once

/* The VMs and tasks of a self-test have a mark in their ID. Such a VM is disposable: it raises no
 * problem, and any self-test deletes it. A name or a tag would not work, because the owner can give
 * those to any VM. */

#include <string.h>

#include "lib/base/id.h"

/* These 40 bits replace random ones of a UUIDv7, and keep its variant. */
#define PPN_SELFTEST_MARK "\x5e\x9f\x7e\x57\xed"
enum { PPN_SELFTEST_MARK_AT = 7, PPN_SELFTEST_MARK_SIZE = sizeof(PPN_SELFTEST_MARK) - 1 };

static inline void ppn_mark_selftest_id(struct ppn_request_id *id)
{
    memcpy(id->bytes + PPN_SELFTEST_MARK_AT, PPN_SELFTEST_MARK, PPN_SELFTEST_MARK_SIZE);
}

static inline bool ppn_is_selftest_id(const struct ppn_request_id *id)
{
    return memcmp(id->bytes + PPN_SELFTEST_MARK_AT, PPN_SELFTEST_MARK, PPN_SELFTEST_MARK_SIZE) == 0;
}

/* What a self-test's VM leaves in the trash under a new ID is disposable too. */
static inline void ppn_inherit_selftest_mark(struct ppn_request_id *id,
                                             const struct ppn_request_id *origin)
{
    if (ppn_is_selftest_id(origin))
        ppn_mark_selftest_id(id);
}
