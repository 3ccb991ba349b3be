// SPDX-License-Identifier: ISC
#pragma once

#include "lib/base/error.h"

struct os_child_config;

/* Fails with "WHO: " and the first line of a program's output, which may hold any byte. The code is
 * NO_SPACE if the output mentions a full disk, and `code` otherwise. */
enum ppn_error vm_output_fail(struct ppn_failure *failure, enum ppn_error code, const char *who,
                              const char *words);
/* Runs a program until it exits, which blocks. If the program fails, this fails with IO and the
 * program's output. */
enum ppn_error vm_output_run(const struct os_child_config *config, const char *who,
                             struct ppn_failure *failure) PPN_CHECK;
