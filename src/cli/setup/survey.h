// SPDX-License-Identifier: ISC
#pragma once

/* Interprets the facts that remote.sh reports to ppn enroll. Pure; a report is untrusted. */

#include "lib/base/slice.h"
#include "lib/model/facts.h"

enum {
    ENROLL_FACT_MAX = 255,
    ENROLL_SKEW_MAX_S = 300,
    ENROLL_SPACE_NEW_MIB = 1024, /* QEMU with its libraries, and their downloads */
    ENROLL_SPACE_MIB = 64
};

/* The value of the last line "ppn-enroll KEY=VALUE"; empty if there is none. */
struct ppn_slice enroll_fact(struct ppn_slice report, const char *key);

/* The same as printable ASCII, cut to fit. Returns `text`. */
const char *enroll_fact_text(struct ppn_slice report, const char *key,
                             char text[static ENROLL_FACT_MAX + 1]);

bool enroll_fact_is(struct ppn_slice report, const char *key, const char *value);

/* Checks that PPN can run on the reporting machine. The report was created between the two given
 * times, according to our clock. The failure's text is worded to follow the machine's name. */
enum ppn_error enroll_check_machine(struct ppn_slice report, int64_t from_unix_s, int64_t to_unix_s,
                                    struct ppn_failure *failure) PPN_CHECK;

/* Returns false for the derivatives of Debian, which enroll_check_machine accepts as well. */
bool enroll_is_tested_system(struct ppn_slice report);

/* Gets the version of PPN on that machine in dpkg's notation, or "" if it is not installed. Returns
 * false if the reported text is not a version. *packaged is set if dpkg knows the installation. */
bool enroll_version(struct ppn_slice report, char version[static ENROLL_FACT_MAX + 1],
                    bool *packaged);
