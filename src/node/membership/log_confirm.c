// SPDX-License-Identifier: ISC
#include "node/membership/log_confirm.h"

#include "admission/admission.h"

bool node_log_confirm_pending(struct node_log_confirm *confirm, const struct admission *log,
                              const struct ppn_node_id *member)
{
    for (; confirm->read < admission_entry_count(log); confirm->read++) {
        if (admission_record_at(log, confirm->read).kind == ADMISSION_REVOKE) {
            confirm->any = true;
            confirm->count = 0;
        }
    }
    for (uint32_t i = 0; i < confirm->count; i++) {
        if (ppn_node_id_equal(&confirm->members[i], member))
            return false;
    }
    return confirm->any;
}

void node_log_confirm_add(struct node_log_confirm *confirm, const struct admission *log,
                          const struct ppn_node_id *member)
{
    if (node_log_confirm_pending(confirm, log, member) && confirm->count < PPN_MEMBERS_MAX)
        confirm->members[confirm->count++] = *member;
}
