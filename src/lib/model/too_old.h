// SPDX-License-Identifier: ISC
#pragma once

/* The oldest release that this one works with. An older member would ignore the settings that it
 * does not know, so it gets no VM, replica, job or request (node/pool/too_old.h). */

#include "lib/model/facts.h"

#define PPN_OLDEST_RELEASE "0.6.0"

enum { PPN_OLDEST_RELEASE_BIT = 56 }; /* the last feature that this release added */

/* `profile` is NULL for a member that has not sent one yet, which is not known to be too old. */
static inline bool ppn_is_too_old(const struct ppn_profile *profile)
{
    return profile != NULL && (profile->features & PPN_FEATURE(PPN_OLDEST_RELEASE_BIT)) == 0;
}
