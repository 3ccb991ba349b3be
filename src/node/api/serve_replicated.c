// SPDX-License-Identifier: ISC
/* Holds back the answer to a change of a VM until its copy has that change too. */

#include <stdio.h>
#include <stdlib.h>

#include "api/api_action.h"
#include "node/api/serve_internal.h"
#include "node/api/survey.h"
#include "node/replica/replicas.h"
#include "node/vms/directory.h"

enum { SURVEY_PATIENCE_S = NODE_REPLICAS_PATIENCE_S + 3 };

struct waiting {
    const struct node_flows *flows;
    struct api_request *request;
    struct ppn_request_id vm;
    json_t *answer;
    struct os_timer timer;
    struct node_survey *survey; /* asks the VM's node, if that is another one */
};

static void on_gone(void *context, struct api_request *request)
{
    struct waiting *waiting = context;
    (void)request;
    if (waiting->survey != NULL)
        node_survey_cancel(waiting->survey);
    os_timer_stop(&waiting->timer);
    json_decref(waiting->answer);
    free(waiting);
}

static void reply(void *context)
{
    struct waiting *waiting = context;
    waiting->survey = NULL;
    api_reply_json(waiting->request, json_incref(waiting->answer));
    on_gone(waiting, NULL);
}

static void look(void *context)
{
    struct waiting *waiting = context;
    char warning[NODE_REPLICAS_WARNING_MAX + 1];
    if (!node_replicas_await(waiting->flows->replicas, &waiting->vm, warning)) {
        os_timer_after(&waiting->timer, ppn_ms(NODE_REPLICAS_POLL_MS));
        return;
    }
    if (warning[0] != '\0')
        (void)json_object_set_new(waiting->answer, "copy_warning", json_string(warning));
    reply(waiting);
}

static bool on_answered(void *context, const struct ppn_node_id *member, json_t *answer)
{
    struct waiting *waiting = context;
    char scratch[PPN_FINGERPRINT_TEXT];
    json_t *warning = json_object_get(answer, "copy_warning");
    if (json_is_string(warning))
        (void)json_object_set(waiting->answer, "copy_warning", warning);
    else if (!json_is_true(json_object_get(answer, "ok")))
        (void)json_object_set_new(
            waiting->answer, "copy_warning",
            json_sprintf("%s has not confirmed that the VM's copy has this change, so a takeover "
                         "may undo it. ppn protect waits until the copy is up to date.",
                         node_member_name(waiting->flows->pool, member, scratch)));
    return true;
}

static void ask(struct waiting *waiting, const struct ppn_node_id *node)
{
    char id[PPN_UUID_TEXT], path[sizeof("/v1/vms//copy") + PPN_UUID_TEXT];
    ppn_request_id_text(&waiting->vm, id);
    (void)snprintf(path, sizeof(path), "/v1/vms/%s/copy", id);
    waiting->survey =
        node_survey_begin(&(struct node_survey_config){.flows = waiting->flows,
                                                       .path = path,
                                                       .query = "wait=1",
                                                       .post = true,
                                                       .only = *node,
                                                       .patience_s = SURVEY_PATIENCE_S,
                                                       .context = waiting,
                                                       .answered = on_answered,
                                                       .done = reply});
    if (waiting->survey != NULL)
        return;
    (void)on_answered(waiting, node, NULL);
    reply(waiting);
}

void node_serve_replicated(const struct node_flows *flows, struct api_request *request,
                           const struct node_vm *vm, json_t *answer)
{
    struct waiting *waiting = answer != NULL ? malloc(sizeof(*waiting)) : NULL;
    if (waiting == NULL) {
        json_decref(answer);
        api_reply_json(request, NULL);
        return;
    }
    *waiting =
        (struct waiting){.flows = flows, .request = request, .vm = vm->info.id, .answer = answer};
    os_timer_init(&waiting->timer, flows->pool->loop, look, waiting);
    api_request_watch(request, &(struct api_watch){.context = waiting, .gone = on_gone});
    if (ppn_node_id_equal(&vm->node, &flows->pool->identity.id))
        look(waiting);
    else if (vm->info.config.protection.copy != PPN_COPY_OFF)
        ask(waiting, &vm->node);
    else
        reply(waiting);
}
