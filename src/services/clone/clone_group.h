// SPDX-License-Identifier: ISC
#pragma once

/* The network group of a VM that is made from another one: a clone, an import or a restore. If the
 * original was isolated (lib/model/vm_group.h), the new VM is isolated too, unless the request names a
 * group. */

#include <jansson.h>

#include "lib/model/vm_fields.h"

/* Whether the request must still be given the new VM's own group. `inherited` is the original's
 * group. */
bool node_clone_lacks_group(const char *inherited, const struct ppn_vm_change *change);

/* Gives it that group if necessary. The group also goes into the request's `body`, so that an older
 * machine that runs the task applies it too. Returns false if memory runs out. */
[[nodiscard]] bool node_clone_keep_isolated(const char *inherited, const struct ppn_request_id *id,
                                            struct ppn_vm_change *change, json_t *body);
