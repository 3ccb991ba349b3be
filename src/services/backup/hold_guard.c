// SPDX-License-Identifier: ISC
#include "services/backup/hold_guard.h"

#include <string.h>

#include "node/api/find.h"
#include "services/backup/schedule/schedule.h"

extern const struct node_action node_action_change, node_action_remove, node_action_revert,
    node_action_vm_lost;

static bool could_release(const struct api_request *request, const struct node_action *action)
{
    if (action != &node_action_change)
        return action == &node_action_revert || action == &node_action_remove ||
               action == &node_action_vm_lost;

    /* A VM that stops being an app loses its hold, and a rescue system can edit the disk. */
    struct ppn_slice text = api_request_body_bytes(request);
    json_auto_t *body = json_loadb((const char *)text.data, text.size, 0, NULL);
    return json_object_get(body, "app") != NULL || json_is_true(json_object_get(body, "rescue")) ||
           json_string_length(json_object_get(body, "iso")) > 0 ||
           json_string_length(json_object_get(body, "iso2")) > 0;
}

bool hold_guard_allows(const struct node_flows *flows, struct api_request *request,
                       const struct node_action *action)
{
    const struct api_asker asker = api_request_asker(request);
    struct ppn_failure failure;
    struct api_vm_ref ref;
    struct node_vm vm;
    if (!asker.local || asker.actor.owner || strcmp(asker.actor.via, "device") != 0 ||
        !could_release(request, action))
        return true;

    if (api_vm_ref_parse(api_request_segment(request, 0), &ref, &failure) != PPN_OK) {
        api_reply_failure(request, &failure);
        return false;
    }
    if (!node_serve_which(flows, request, &ref, &vm))
        return false;
    if (!node_schedule_holds(flows->schedule, &vm.info))
        return true;

    api_reply_error(request, PPN_ERROR_UNAUTHORIZED,
                    "%s is on hold because it reported a mass change or damaged files, so only the "
                    "owner can do this. Ask the owner to resolve that problem first",
                    vm.info.config.name);
    return false;
}
