// SPDX-License-Identifier: ISC
#pragma once

/* The raw disk image of guest.s. */

#include "lib/base/id.h"
#include "lib/base/name.h"
#include "lib/base/slice.h"

/* Empty unless this program was built for x86. */
struct ppn_slice selftest_image(void);
struct ppn_hash selftest_image_hash(void);
/* The name includes part of the hash, so that it cannot collide with one of the owner's images. */
void selftest_image_name(char name[static PPN_NAME_MAX + 1]);
