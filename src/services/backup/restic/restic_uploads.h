// SPDX-License-Identifier: ISC
#pragma once

/* When an S3 server received each snapshot, by its own clock. A snapshot's tags are chosen by whoever
 * writes it, but this time is not. */

#include "lib/base/slice.h"
#include "services/backup/restic/restic_order.h"

/* Adds "uploads" to the answer: the Unix time in milliseconds for each snapshot's id. */
enum ppn_error restic_add_upload_times(struct restic_job *job) PPN_CHECK;

/* Reads a line such as "2026-01-31 03:00:00;ID", with the time in UTC. */
bool restic_upload_parse(struct ppn_slice line, char id[static RESTIC_ID_TEXT], int64_t *unix_ms);
