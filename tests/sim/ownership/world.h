// SPDX-License-Identifier: ISC
#pragma once

/* Simulates one VM on a few machines that are cut off from each other and lose power, with lost,
 * late and duplicated messages. The real cores of src/pool/ownership and src/services/move/core make the
 * decisions. This code plays the disks, the network, QEMU and the users. Signatures are assumed to
 * be unforgeable.
 *
 * In every world:
 *   - no copy runs on a machine that knows a record against it;
 *   - no member keeps a record that the rented machine made up;
 *   - a copy that lost to force is kept as superseded;
 *   - when all is calm again, all tables are equal and at most one copy runs.
 * In worlds without force, also:
 *   - two copies never run, and a copy that starts has every write that any copy made;
 *   - when all is calm again, one copy runs. */

#include <stdbool.h>
#include <stdint.h>

struct outcome {
    const char *broken; /* NULL: all held */
    uint32_t moves, forces, power_cuts;
    bool forced, ran_twice;
};

struct outcome world_play(uint64_t seed);

/* Plays the cases that are too rare for random worlds, or that need a node with 0.2.0. Returns NULL
 * if all invariants held. */
const char *stories_play(void);
