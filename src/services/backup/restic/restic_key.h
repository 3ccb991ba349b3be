// SPDX-License-Identifier: ISC
#pragma once

#include "services/backup/restic/restic_order.h"

/* Replaces the key file that `restic init` has just created in a folder with one that uses the
 * cheapest scrypt parameters. Use it only for a password that PPN has generated. Such a password is
 * too long to guess at any speed, and restic would otherwise spend half a second on it in each run.
 * After a failure the old key file is kept. */
void restic_key_make_cheap(const struct restic_job *job);
