// SPDX-License-Identifier: ISC
#pragma once

/* Shared by rejoin.c, which moves the files, rejoin_command.c, which prints the messages, and migrate.c. */

#include "base/error.h"
#include "os/os_file.h"

#define NODE_REJOIN_OLD "old-identity-"

/* os_path_join with a sentence for people. */
enum ppn_error node_rejoin_path(char path[static OS_PATH_MAX], const char *directory,
                                const char *name, struct ppn_failure *failure) PPN_CHECK;

/* Finds the first unused path STATE/old-identity-N. The present identity will move there. */
enum ppn_error node_rejoin_old(const char *state_dir, char path[static OS_PATH_MAX],
                               struct ppn_failure *failure) PPN_CHECK;
