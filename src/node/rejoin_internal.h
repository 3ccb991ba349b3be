// SPDX-License-Identifier: ISC
#pragma once

/* Shared by rejoin.c, which moves the files, rejoin_command.c, which prints the messages, and migrate.c. */

#include "base/error.h"
#include "os/os_file.h"

#define NODE_REJOIN_OLD "old-identity-"

/* os_path_join with a sentence for people. */
static inline enum ppn_error node_rejoin_path(char path[static OS_PATH_MAX], const char *directory,
                                              const char *name, struct ppn_failure *failure)
{
    enum ppn_error error = os_path_join(path, OS_PATH_MAX, directory, name);
    return error == PPN_OK
               ? PPN_OK
               : ppn_fail(failure, error, "the path of the state directory is too long");
}

/* Finds the first unused path STATE/old-identity-N. The present identity will move there. */
enum ppn_error node_rejoin_old(const char *state_dir, char path[static OS_PATH_MAX],
                               struct ppn_failure *failure) PPN_CHECK;
