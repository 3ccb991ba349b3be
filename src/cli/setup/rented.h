// SPDX-License-Identifier: ISC
#pragma once

/* The list of machines that were enrolled with --rented. A machine can claim to be new, so only
 * this list keeps it from being invited later with the permissions of one of the owner's
 * machines. */

#include "lib/base/error.h"

#define ENROLL_RENTED_FILE "/etc/ppn/rented-hosts"

/* `names` are all names of one machine: words without blanks, followed by NULL. */
bool enroll_was_rented(const char *const *names);
enum ppn_error enroll_remember(const char *const *names, bool rented,
                               struct ppn_failure *failure) PPN_CHECK;
