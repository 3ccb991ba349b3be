// SPDX-License-Identifier: ISC
#pragma once

#include "base/error.h"

/* Fails with "WHO: " and the first line of `words`, which come from QEMU or qemu-img and may hold
 * any byte. The code is NO_SPACE if the words say so, else `code`. */
enum ppn_error vm_words_fail(struct ppn_failure *failure, enum ppn_error code, const char *who,
                             const char *words);
