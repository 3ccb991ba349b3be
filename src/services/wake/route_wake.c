// SPDX-License-Identifier: ISC
/* POST /v1/nodes/NODE/wake asks every member for /wake-packet, because only those in the machine's
 * LAN can send it. */

#include <stdio.h>
#include <stdlib.h>

#include "node/api/action.h"
#include "node/api/find.h"
#include "node/api/survey.h"
#include "node/pool/shared_settings.h"
#include "services/wake/waker.h"

struct waking {
    const struct node_pool *pool;
    struct api_request *request;
    struct node_survey *survey;
    char name[PPN_NAME_MAX + 1];
    bool armed;
    json_t *senders;
};

/* Returns false after answering the request with an error. */
static bool find_target(const struct node_call *call, struct node_member *member)
{
    if (node_shared_trusted(call->flows->pool, &call->asker))
        return node_serve_member(call->flows, call->request, &call->who, member);
    api_reply_with(
        call->request, PPN_ERROR_UNAUTHORIZED, PPN_NEXT(LIST_RIGHTS),
        "only your own machines with the `operate` permission may wake another; see {next}");
    return false;
}

static void serve_packet(const struct node_call *call)
{
    struct node_member member;
    if (find_target(call, &member))
        api_reply_json(call->request,
                       json_pack("{sb}", "sent", node_wake_send(call->flows->pool, &member.id)));
}

static void end_waking(struct waking *waking)
{
    json_decref(waking->senders);
    free(waking);
}

static void on_gone(void *context, struct api_request *)
{
    struct waking *waking = context;
    node_survey_cancel(waking->survey);
    end_waking(waking);
}

static bool on_answer(void *context, const struct ppn_node_id *member, json_t *answer)
{
    struct waking *waking = context;
    char scratch[PPN_FINGERPRINT_TEXT];
    if (json_is_true(json_object_get(answer, "sent")))
        (void)json_array_append_new(waking->senders,
                                    json_string(node_member_name(waking->pool, member, scratch)));
    return true;
}

static void on_done(void *context)
{
    struct waking *waking = context;
    api_request_watch(waking->request, &(struct api_watch){.context = NULL});
    if (json_array_size(waking->senders) == 0)
        api_reply_with(waking->request, PPN_ERROR_REFUSED, PPN_NEXT(SWITCH_ON, waking->name),
                       "no machine in the network of %s is up to send the packet; {next}",
                       waking->name);
    else
        api_reply_json(waking->request,
                       json_pack("{ss sb sb sO}", "node", waking->name, "up", false, "armed",
                                 waking->armed, "sent_by", waking->senders));
    end_waking(waking);
}

static void ask_members(const struct node_call *call, const struct node_member *member, bool armed)
{
    const struct node_pool *pool = call->flows->pool;
    char id[PPN_HEX_MAX], path[sizeof("/v1/nodes//wake-packet") + PPN_HEX_MAX];
    struct waking *waking = node_call_allocate(call, sizeof(*waking));
    if (waking == NULL)
        return;
    *waking = (struct waking){
        .pool = pool, .request = call->request, .armed = armed, .senders = json_array()};
    (void)ppn_text_copy(waking->name, sizeof(waking->name), member->name);
    if (node_wake_send(pool, &member->id))
        (void)json_array_append_new(waking->senders, json_string(pool->name));
    ppn_hex(member->id.bytes, PPN_ID_SIZE, id);
    (void)snprintf(path, sizeof(path), "/v1/nodes/%s/wake-packet", id);
    waking->survey = node_survey_begin(&(struct node_survey_config){.flows = call->flows,
                                                                    .path = path,
                                                                    .query = "",
                                                                    .post = true,
                                                                    .context = waking,
                                                                    .answered = on_answer,
                                                                    .done = on_done});
    if (waking->survey == NULL)
        on_done(waking);
    else
        api_request_watch(call->request, &(struct api_watch){.context = waking, .gone = on_gone});
}

static void serve_wake(const struct node_call *call)
{
    const struct node_pool *pool = call->flows->pool;
    struct node_member member;
    struct ppn_profile profile;
    if (!find_target(call, &member))
        return;
    if (ppn_node_id_equal(&member.id, &pool->identity.id) || node_member_alive(pool, &member.id))
        api_reply_json(call->request,
                       json_pack("{ss sb s[]}", "node", member.name, "up", true, "sent_by"));
    else if (!node_profile_by_id(pool, &member.id, &profile) || !wake_has_mac(&profile.wake))
        api_reply_with(call->request, PPN_ERROR_REFUSED, PPN_NEXT(SWITCH_ON, member.name),
                       "%s cannot be woken: it had no network cable; {next}", member.name);
    else
        ask_members(call, &member, (profile.wake.abilities & PPN_WAKE_LAN) != 0);
}

const struct node_action node_action_wake = {
    .no_vm = true, .star = NODE_STAR_NODE, .run = serve_wake};
const struct node_action node_action_wake_packet = {
    .no_vm = true, .star = NODE_STAR_NODE, .run = serve_packet};
