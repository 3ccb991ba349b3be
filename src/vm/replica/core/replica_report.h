// SPDX-License-Identifier: ISC
#pragma once

/* Explains why a replica is not being updated: the cause, the machine that has the fault, and the
 * steps that help. Pure. */

#include "vm/replica/core/replica_source.h"

/* None of the names is NULL. */
struct replica_names {
    const char *vm, *source, *target;
    const char *alternative; /* another machine that could store the replica, or "" */
};

/* Describes why the rounds fail, starting with the first failure. Returns false if they do not
 * fail. The source must have a target. */
bool replica_report_failure(const struct replica_source *source, const struct replica_names *names,
                            struct ppn_failure *failure);

/* Describes why the target's maintenance of the replica fails although updates work. Returns false
 * if it does not fail. */
bool replica_report_maintenance(const struct replica_source *source,
                                const struct replica_names *names, struct ppn_failure *failure);

/* Explains an update that is slow but has not failed, or returns zeros. It returns no text, because
 * clients stop waiting for a replica that has a note. ppn_replica_delay_text provides the text. */
struct ppn_advice replica_report_delay(const struct replica_source *source,
                                       const struct replica_names *names, int64_t now_ms);

/* Adds the step that puts the replica on another machine, if there is one and `advice` has a free
 * slot. */
void replica_advise_alternative(const struct replica_names *names, struct ppn_advice *advice);
