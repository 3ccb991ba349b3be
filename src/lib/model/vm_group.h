// SPDX-License-Identifier: ISC
#pragma once

/* A VM is isolated from other VMs (--alone) by a network group that is named after its ID. */

#include "lib/base/id.h"

/* Whether the group was created to isolate a VM. That VM may be unknown, as in a backup or an
 * export. */
static inline bool ppn_group_isolates(const char *group)
{
    struct ppn_request_id id;
    return ppn_request_id_parse(group, &id) == PPN_OK;
}

static inline bool ppn_group_is_own(const char *group, const struct ppn_request_id *vm)
{
    struct ppn_request_id id;
    return ppn_request_id_parse(group, &id) == PPN_OK && ppn_request_id_equal(&id, vm);
}
