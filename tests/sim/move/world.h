// SPDX-License-Identifier: ISC
#pragma once

/* One move between two simulated machines, with a guest that numbers its writes. The seed decides the
 * kind of move and all faults. */

#include <stdbool.h>
#include <stdint.h>

struct outcome {
    const char *broken; /* the invariant that did not hold; NULL: all did */
    bool moved, live;
};

struct outcome world_play(uint64_t seed);
