// SPDX-License-Identifier: ISC
#pragma once

#include "backup/restic/restic_order.h"

/* Replaces the key file that `restic init` has just made in a folder by one with the cheapest
 * scrypt. It is only for a password that PPN has drawn: that is too long to be guessed at any speed,
 * and restic would spend half a second on it in each run. After a failure the old key file stays. */
void restic_key_make_cheap(const struct restic_job *job);
