// SPDX-License-Identifier: ISC
#pragma once

/* Describes the next step as data, for programs. The accompanying sentence is for people, and
 * programs must never parse it. The functions and actions are in lib/base/step.h, separate from these
 * types, so that adding an action does not recompile every file. */

#include <stdint.h>

enum ppn_action : uint8_t;
enum ppn_cause : uint8_t;

enum { PPN_STEP_ARGUMENTS = 2, PPN_STEP_ARGUMENT_MAX = 63 };

/* All zeros means no step. An empty argument is one that the user has to choose. */
struct ppn_step {
    enum ppn_action action;
    char arguments[PPN_STEP_ARGUMENTS][PPN_STEP_ARGUMENT_MAX + 1];
};

/* Zeros mean no advice. */
struct ppn_advice {
    enum ppn_cause cause;  /* if the error code is not specific enough */
    struct ppn_step next;  /* what to do */
    struct ppn_step other; /* what to do instead, or afterwards */
};
