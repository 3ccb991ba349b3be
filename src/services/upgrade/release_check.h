// SPDX-License-Identifier: ISC
#pragma once

#include "lib/base/error.h"

/* Reads an entire release of PPN OS, and checks each part against the hashes in its manifest. That
 * detects damage, but not forgery. It blocks, so call it only from a worker. */
enum ppn_error release_check(int fd, struct ppn_failure *failure) PPN_CHECK;
