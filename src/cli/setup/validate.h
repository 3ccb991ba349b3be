// SPDX-License-Identifier: ISC
#pragma once

#include "lib/base/slice.h"

/* Makes ppn-node check the settings in `merged`, and prints its findings after "ppn COMMAND: ". A
 * finding about a line of `old` includes its line number in ppn-node.conf. Returns an exit code. */
int setup_validate(const char *command, struct ppn_slice old, struct ppn_slice merged);
