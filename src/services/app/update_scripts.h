// SPDX-License-Identifier: ISC
#pragma once

/* What an update runs in the guest, and what its exit codes mean. */

#include "services/app/core/update_plan.h"
#include "vm/host/running/vm_command.h"

/* Returns the script for CHECK, FETCH, CLOSE, INSTALL or VERIFY. The timeout is for a guest with
 * KVM. `app` is the recipe's name, or "". */
struct vm_command update_script(enum update_step step, const char *app);

/* For UPDATE_FAILED it sets `cause`, which is worded to follow "because". BUSY means that a setup
 * is running. */
enum update_event update_script_event(enum update_step step, bool app,
                                      const struct os_child_result *result,
                                      struct ppn_failure *cause);
