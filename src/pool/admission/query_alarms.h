// SPDX-License-Identifier: ISC
#pragma once

/* Problems that the log proves and that nobody has solved yet. They follow from the accepted
 * entries alone, so they are the same on every node and after every start. */

#include "pool/admission/admission.h"

enum { ADMISSION_CONTRADICTED_MAX = 8 };

/* A key that signed two different entries with one number: it was stolen or copied, or its owner
 * lies. */
struct admission_contradicted {
    struct admission_key author;
    uint64_t seq; /* the lowest number used twice */
};

struct admission_alarms {
    /* the version of the log if it is above ADMISSION_VERSION, otherwise 0. With such a version
     * this node accepts only a RECOVER */
    uint32_t frozen_version;
    /* the lowest number that two seals have since the last recovery: an authority runs twice; 0:
     * none */
    uint64_t seal_conflict;
    /* Keys that used a sequence number twice: admins that are not removed yet, and members. `more`
     * counts the keys that do not fit into the array. */
    uint32_t contradicted_count, more;
    struct admission_contradicted contradicted[ADMISSION_CONTRADICTED_MAX];
};

void admission_alarms(const struct admission *log, struct admission_alarms *alarms);
