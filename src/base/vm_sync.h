// SPDX-License-Identifier: ISC
#pragma once

#include "base/vm.h"

/* Whether a write log may lack what the guest takes for saved. Windows commits with FUA, which QEMU's
 * SATA disk ignores. The inner qcow2 of an encrypted VM then writes its tables only at the next flush
 * or round, so only a round is certain. */
static inline bool ppn_sync_misses_commits(const struct ppn_demand *demand)
{
    return demand->windows && demand->encrypted;
}
