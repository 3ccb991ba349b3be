// SPDX-License-Identifier: ISC
#pragma once

/* The input from which supermin builds the appliance.
 *
 * supermin copies the files of packages as they are on the host. If ldconfig has pointed a library's
 * link at a newer file that no package owns, that link leads nowhere in the appliance. So the
 * appliance gets each such link as its package shipped it, and needs no file from elsewhere. */

#include "base/error.h"

/* Creates the folder `to`, with the input of libguestfs in the folder `from` and the corrected
 * links. `lists` is the folder of dpkg's lists of files. */
enum ppn_error files_appliance_prepare(const char *from, const char *to, const char *lists,
                                       struct ppn_failure *failure);
