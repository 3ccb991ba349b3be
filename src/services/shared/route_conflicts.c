// SPDX-License-Identifier: ISC
/* DELETE /v1/conflicts/ID. */

#include "node/api/action.h"
#include "node/api/set_shared.h"
#include "pool/shared/shared_conflicts.h"

static void dismiss(const struct node_call *call)
{
    struct node_shared *shared = call->flows->shared;
    const json_t *notes = node_shared_get(shared, SHARED_CONFLICTS_SETTING);
    const char *id = api_request_segment(call->request, 0);
    if (json_object_get(notes, id) == NULL) {
        api_reply_with(call->request, PPN_ERROR_NOT_FOUND, PPN_NEXT(STATUS),
                       "there is no such conflict, or it has already been dismissed; see {next}");
        return;
    }

    json_auto_t *remaining = json_deep_copy(notes);
    if (json_object_del(remaining, id) != 0)
        api_reply_error(call->request, PPN_ERROR_NO_MEMORY, "out of memory");
    else
        node_serve_set_shared(shared, call->request, SHARED_CONFLICTS_SETTING, remaining,
                              NODE_SHARED_PRIVATE);
}

const struct node_action node_action_conflict_dismiss = {.no_vm = true, .run = dismiss};
