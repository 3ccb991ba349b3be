// SPDX-License-Identifier: ISC
#pragma once

/* A simulator that links assertion.c reports a core's failed assertion with the seed of its world,
 * so that the world can be played again. */

#include <stdint.h>

extern uint64_t assertion_seed; /* set it before each world */
