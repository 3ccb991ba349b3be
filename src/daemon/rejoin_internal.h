// SPDX-License-Identifier: ISC
#pragma once

/* Shared by rejoin.c, which moves the files, and rejoin_command.c, which prints the messages. */

#include "lib/base/error.h"
#include "lib/os/os_file.h"

/* Finds the first unused path STATE/old-identity-N. The present identity will move there. */
enum ppn_error node_rejoin_old(const char *state_dir, char path[static OS_PATH_MAX],
                               struct ppn_failure *failure) PPN_CHECK;
