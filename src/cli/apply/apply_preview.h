// SPDX-License-Identifier: ISC
#pragma once

/* Asks the pool whether it would accept each step, in order. The nodes run the same checks as for
 * the real requests, and account for the resources that earlier steps use and free. */

#include "cli/apply/apply_plan.h"

/* Sets `refusal` and `unplaced` in the plans, and adds "resolved" to each item of a VM's ports for
 * which the pool chooses the machine. Returns an exit code, which a refusal does not affect. */
int apply_preview(struct apply_file *file, const struct apply_pool *pool, struct apply_plan *plans);
