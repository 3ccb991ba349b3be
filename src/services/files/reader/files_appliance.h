// SPDX-License-Identifier: ISC
#pragma once

/* The input from which supermin builds the appliance.
 *
 * supermin copies the files of packages as they are on the host. If ldconfig has pointed a library's
 * link at a newer file that no package owns, that link leads nowhere in the appliance. So the
 * appliance gets each such link as its package shipped it, and needs no file from elsewhere. */

#include "lib/base/error.h"

/* Prints the paths of each package, and then a tab. */
#define FILES_LIST_PACKAGES                                                                        \
    ((const char *[]){"dpkg-query", "--show", "-f", "${db-fsys:Files}\t", NULL})

/* Creates the folder `to`, with the input of libguestfs in the folder `from` and the corrected
 * links. `list_command` is FILES_LIST_PACKAGES, except in tests. */
enum ppn_error files_appliance_prepare(const char *from, const char *to,
                                       const char *const *list_command,
                                       struct ppn_failure *failure);
