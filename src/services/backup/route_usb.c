// SPDX-License-Identifier: ISC
/* The routes that list the spare disks of the owner's machines, and format one. Internal disks have
 * a list of their own, so that no older client erases one as a USB disk. */

#include <stdlib.h>

#include "node/api/action.h"
#include "node/api/find.h"
#include "node/api/remote.h"
#include "node/api/survey.h"
#include "node/pool/shared_settings.h"
#include "services/backup/destination/repository.h"
#include "services/backup/destination/usb_client.h"
#include "services/backup/state/flow.h"

enum { TIMEOUT_S = 20, DISKS_MAX = 64 }; /* a disk that sleeps must spin up first */

/* Both machines must be the owner's. Otherwise this answers with an error, and returns false. */
static bool is_trusted(const struct node_call *call)
{
    const struct node_pool *pool = call->flows->pool;
    struct ppn_failure failure;
    if (node_repository_check_asker(pool, &call->asker, &failure) == PPN_OK &&
        node_repository_check_asker(pool, &pool->identity.id, &failure) == PPN_OK)
        return true;
    api_reply_failure(call->request, &failure);
    return false;
}

struct listing {
    const struct node_pool *pool;
    struct api_request *request;
    struct node_usb_call *own;
    struct node_survey *others;
    json_t *disks, *internal, *silent;
};

static void drop_listing(void *context, struct api_request *)
{
    struct listing *listing = context;
    node_usb_cancel(listing->own);
    if (listing->others != NULL)
        node_survey_cancel(listing->others);
    json_decref(listing->disks);
    json_decref(listing->internal);
    json_decref(listing->silent);
    free(listing);
}

static void answer_if_complete(struct listing *listing)
{
    if (listing->own != NULL || listing->others != NULL)
        return;
    api_request_watch(listing->request, &(struct api_watch){.context = NULL});
    api_reply_json(listing->request,
                   json_pack("{s:O, s:O, s:O}", "disks", listing->disks, "internal_disks",
                             listing->internal, "silent", listing->silent));
    drop_listing(listing, NULL);
}

static bool add_disks(void *context, const struct ppn_node_id *member, json_t *answer)
{
    const struct listing *listing = context;
    char scratch[PPN_FINGERPRINT_TEXT];
    const char *name = node_member_name(listing->pool, member, scratch);
    json_t *disks = json_object_get(answer, "disks"), *disk;
    size_t i;
    if (!node_shared_trusted(listing->pool, member))
        return true;
    if (disks == NULL || json_array_size(json_object_get(answer, "silent")) > 0)
        (void)json_array_append_new(listing->silent, json_string(name));
    (void)json_array_extend(disks, json_object_get(answer, "internal_disks"));
    json_array_foreach(disks, i, disk)
    {
        json_t *list =
            json_is_true(json_object_get(disk, "internal")) ? listing->internal : listing->disks;
        if (json_array_size(list) < DISKS_MAX &&
            json_object_set_new(disk, "node", json_string(name)) == 0)
            (void)json_array_append(list, disk);
    }
    return true;
}

static void on_own(void *context, json_t *answer, const struct ppn_failure *)
{
    struct listing *listing = context;
    listing->own = NULL;
    (void)add_disks(listing, &listing->pool->identity.id, answer);
    answer_if_complete(listing);
}

static void on_surveyed(void *context)
{
    struct listing *listing = context;
    listing->others = NULL;
    answer_if_complete(listing);
}

static void run_list(const struct node_call *call)
{
    struct ppn_failure failure;
    if (!is_trusted(call))
        return;
    struct listing *listing = malloc(sizeof(*listing));
    if (listing == NULL) {
        api_reply_error(call->request, PPN_ERROR_NO_MEMORY, "out of memory");
        return;
    }
    *listing = (struct listing){.pool = call->flows->pool,
                                .request = call->request,
                                .disks = json_array(),
                                .internal = json_array(),
                                .silent = json_array()};
    api_request_watch(call->request, &(struct api_watch){.context = listing, .gone = drop_listing});
    if (api_request_asker(call->request).local)
        listing->others = node_survey_begin(&(struct node_survey_config){.flows = call->flows,
                                                                         .path = "/v1/usb-disks",
                                                                         .query = "",
                                                                         .timeout_s = TIMEOUT_S,
                                                                         .context = listing,
                                                                         .answered = add_disks,
                                                                         .done = on_surveyed});
    listing->own = node_usb_ask(call->flows->backups->usb, json_pack("{s:s}", "verb", "list"),
                                on_own, listing, &failure);
    if (listing->own == NULL)
        on_own(listing, NULL, &failure);
}

const struct node_action node_action_usb_disks = {.no_vm = true, .run = run_list};

struct format_arguments {
    char disk[PPN_NAME_MAX + 1];
};

static const struct api_field format_fields[] = {
    {API_TEXT(struct format_arguments, disk, "disk"), .required = true}, API_FIELDS_END};

static void on_formatted(void *context, json_t *answer, const struct ppn_failure *failure)
{
    if (failure != NULL)
        api_reply_failure(context, failure);
    else
        api_reply_json(context, json_incref(answer));
}

static void run_format(const struct node_call *call)
{
    const struct format_arguments *arguments = call->arguments;
    const struct node_flows *flows = call->flows;
    struct node_usb *usb = flows->backups->usb;
    struct ppn_failure failure;
    struct node_member member;
    if (!is_trusted(call))
        return;
    if (!node_serve_path_member(flows, call->request, &member))
        return;
    if (!ppn_node_id_equal(&member.id, &flows->pool->identity.id)) {
        if (api_request_asker(call->request).local)
            node_remote_forward(flows->remote, call->request, &member.id);
        else
            api_reply_error(call->request, PPN_ERROR_REFUSED,
                            "that disk belongs to another machine");
        return;
    }
    /* Without a watch the request lives until it is answered. */
    api_request_watch(call->request, &(struct api_watch){.context = NULL});
    if (node_usb_ask(usb,
                     json_pack("{s:s, s:s, s:o}", "verb", "format", "disk", arguments->disk,
                               "places", node_repository_paths(flows->backups, NULL)),
                     on_formatted, call->request, &failure) == NULL)
        api_reply_failure(call->request, &failure);
}

const struct node_action node_action_usb_format = {.no_vm = true,
                                                   .arguments_size =
                                                       sizeof(struct format_arguments),
                                                   .fields = format_fields,
                                                   .run = run_format};
