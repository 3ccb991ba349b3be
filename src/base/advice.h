// SPDX-License-Identifier: ISC
#pragma once

/* The next step as data, for programs. The sentence that goes with it is for people, and no program
 * may decide by it. base/step.h has the functions and the actions; they are apart from these types
 * so that a new action does not recompile every file. */

#include <stdint.h>

enum { PPN_STEP_ARGUMENTS = 2, PPN_STEP_ARGUMENT_MAX = 63 };

/* Zeros mean no step. An empty argument is one that the person has to choose. */
struct ppn_step {
    uint8_t action; /* enum ppn_action */
    char arguments[PPN_STEP_ARGUMENTS][PPN_STEP_ARGUMENT_MAX + 1];
};

/* Zeros mean no advice. */
struct ppn_advice {
    uint8_t cause;         /* enum ppn_cause, where the error code alone says too little */
    struct ppn_step next;  /* what to do */
    struct ppn_step other; /* what to do instead, or afterwards */
};
