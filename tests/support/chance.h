// SPDX-License-Identifier: ISC
#pragma once

#include "lib/base/random.h"

/* True with probability per_million / 1,000,000. */
static inline bool ppn_random_chance(struct ppn_random *random, uint32_t per_million)
{
    return ppn_random_below(random, 1000000) < per_million;
}
