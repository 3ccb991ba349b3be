// SPDX-License-Identifier: ISC
#pragma once

/* Reads and writes the file in a VM's folder that stores its timeline
 * (vm/replica/core/replica_timeline.h). Both functions block. */

#include "lib/base/error.h"
#include "vm/replica/core/replica_timeline.h"

#define VM_TIMELINE_FILE "timeline"

/* A file that is missing or from another epoch gives an empty timeline. A file that is unreadable or
 * damaged is an error, because it must not be mistaken for a restore. */
enum ppn_error vm_timeline_read(const char *directory, uint64_t epoch,
                                struct replica_timeline *timeline,
                                struct ppn_failure *failure) PPN_CHECK;
/* Replaces the file atomically and durably. */
enum ppn_error vm_timeline_write(const char *directory, const struct replica_timeline *timeline,
                                 struct ppn_failure *failure) PPN_CHECK;
