// SPDX-License-Identifier: ISC
#include "services/clone/clone_group.h"

#include "lib/model/vm_group.h"

bool node_clone_lacks_group(const char *inherited, const struct ppn_vm_change *change)
{
    return ppn_group_isolates(inherited) && (change->fields & ppn_vm_field_bit("group")) == 0;
}

bool node_clone_keep_isolated(const char *inherited, const struct ppn_request_id *id,
                              struct ppn_vm_change *change, json_t *body)
{
    if (!node_clone_lacks_group(inherited, change))
        return true;

    ppn_request_id_text(id, change->to.group);
    change->fields |= ppn_vm_field_bit("group");
    return json_object_set_new(body, "group", json_string(change->to.group)) == 0;
}
