// SPDX-License-Identifier: ISC
#include "node/api/action.h"
#include "services/app/update_task.h"

static void run(const struct node_call *call)
{
    struct ppn_failure why;
    if (node_update_check(&call->vm.info, &why) != PPN_OK) {
        api_reply_with(call->request, why.code, why.advice, "%s was not updated, because %s",
                       call->vm.info.config.name, why.text);
        return;
    }
    struct node_task_step first = node_update_first_step(false);
    node_call_begin_task(call, &node_update_kind, &first);
}

const struct node_action node_action_update = {.task = true, .kind = &node_update_kind, .run = run};
