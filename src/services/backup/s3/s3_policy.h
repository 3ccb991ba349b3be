// SPDX-License-Identifier: ISC
#pragma once

/* Reads a bucket policy. No I/O. */

#include "lib/base/slice.h"

/* Whether a key that the policy keeps from destroying backups could delete the policy itself. That
 * cannot be tried without doing it, and a key does not know its own principal. So each such denial
 * needs a denial of s3:DeleteBucketPolicy that covers the same principals under the same conditions.
 * It is true for a policy that cannot be read. */
bool s3_policy_is_removable(struct ppn_slice policy, const char *bucket);
