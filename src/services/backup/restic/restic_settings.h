// SPDX-License-Identifier: ISC
#pragma once

/* Stores a large settings record (services/backup/settings/record.h) beside the manifest, in parts. Earlier
 * releases refuse a backup that has any file larger than 1 MiB, but skip files that they do not know. */

#include "services/backup/restic/restic_order.h"

/* If the record is too large for the manifest, it moves to files in the current folder, and the
 * manifest gets their number in "settings_parts". On failure it returns false and sets errno. */
bool restic_settings_split(json_t *manifest);

/* Like restic_job_describe, but reassembles the record in the manifest. If a part is damaged, only
 * the record is missing. */
enum ppn_error restic_job_describe_all(struct restic_job *job) PPN_CHECK;
