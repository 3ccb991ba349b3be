// SPDX-License-Identifier: ISC
#pragma once

/* The result of a check that the daemon made on its own machine, as `ppn doctor` shows it. */

enum { PPN_FINDING_TEXT_MAX = 320 };

/* The pointers are string constants. */
struct ppn_finding {
    const char *code;     /* stable, for programs; NULL: there is nothing to report */
    const char *severity; /* "ok", "hint" or "problem" */
    const char *fix;      /* "": nothing to do */
    char text[PPN_FINDING_TEXT_MAX];
};
