// SPDX-License-Identifier: ISC
#include "services/replica/reply.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/api_backend.h"
#include "api/api_json.h"
#include "lib/base/advice_json.h"
#include "node/api/survey.h"
#include "node/api/vm_view.h"
#include "node/vms/directory.h"
#include "services/replica/replica_fit.h"
#include "services/replica/replicas.h"
#include "vm/host/vm_host.h"

enum {
    SURVEY_TIMEOUT_S = NODE_REPLICAS_TIMEOUT_S + 3,
    OFF_POLL_MS = 100,
    WRITE_POLL_MS = 10,
    WRITE_TIMEOUT_S = 10,
    /* even with the write, this stays below a client's timeout */
    SHUTDOWN_TIMEOUT_S = 15,
};

struct waiting {
    const struct node_flows *flows;
    struct api_request *request;
    struct ppn_request_id vm;
    json_t *answer;
    struct os_timer timer;
    struct node_survey *survey; /* asks the VM's node, if that is another one */
};

static void on_gone(void *context, struct api_request *)
{
    struct waiting *waiting = context;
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

static void poll_replica(void *context)
{
    struct waiting *waiting = context;
    struct ppn_failure warning;
    if (!node_replicas_await(waiting->flows->replicas, &waiting->vm, &warning)) {
        os_timer_after(&waiting->timer, ppn_ms(NODE_REPLICAS_POLL_MS));
        return;
    }
    node_replicas_warn(waiting->answer, &warning);
    reply(waiting);
}

static bool on_answered(void *context, const struct ppn_node_id *member, json_t *answer)
{
    struct waiting *waiting = context;
    char scratch[PPN_FINGERPRINT_TEXT];
    const char *warning = json_string_value(json_object_get(answer, "copy_warning"));
    if (warning != NULL)
        node_replicas_warn(
            waiting->answer,
            PPN_ADVISED(PPN_ERROR_TIMEOUT,
                        ppn_advice_read(json_object_get(answer, "copy_warning_advice")), "%s",
                        warning));
    else if (!json_is_true(json_object_get(answer, "ok")))
        node_replicas_warn(
            waiting->answer,
            PPN_ADVISED(PPN_ERROR_TIMEOUT, PPN_NEXT(PROTECT),
                        "%s has not confirmed that the VM's replica has this change, so a takeover "
                        "may undo it. {next} waits until the replica is up to date.",
                        node_member_name(waiting->flows->pool, member, scratch)));
    return true;
}

static void ask(struct waiting *waiting, const struct ppn_node_id *node)
{
    char id[PPN_UUID_TEXT], path[sizeof("/v1/vms//copy") + PPN_UUID_TEXT];
    ppn_request_id_text(&waiting->vm, id);
    (void)snprintf(path, sizeof(path), "/v1/vms/%s/copy", id);
    waiting->survey = node_survey_begin(&(struct node_survey_config){.flows = waiting->flows,
                                                                     .path = path,
                                                                     .query = "wait=1",
                                                                     .post = true,
                                                                     .only = *node,
                                                                     .timeout_s = SURVEY_TIMEOUT_S,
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
    os_timer_init(&waiting->timer, flows->pool->loop, poll_replica, waiting);
    api_request_watch(request, &(struct api_watch){.context = waiting, .gone = on_gone});
    if (ppn_node_id_equal(&vm->node, &flows->pool->identity.id))
        poll_replica(waiting);
    else if (vm->info.config.protection.copy != PPN_REPLICA_OFF)
        ask(waiting, &vm->node);
    else
        reply(waiting);
}

const char node_serve_removed[] = "removed";

/* An answer that waits until the change of the VM is on the disk. */
struct outcome {
    const struct node_flows *flows;
    struct api_request *request;
    struct node_vm vm;
    const char *done; /* the text of the answer; NULL to answer with the VM */
    struct ppn_instant until;
    struct ppn_instant shutdown_until; /* until when a removal or a kill waits for QEMU's end */
    struct os_timer timer;
};

static void end_outcome(struct outcome *outcome)
{
    os_timer_stop(&outcome->timer);
    free(outcome);
}

static void on_outcome_gone(void *context, struct api_request *)
{
    end_outcome(context);
}

static bool same_labels(const struct ppn_demand *a, const struct ppn_demand *b)
{
    bool same = a->label_count == b->label_count;
    for (uint32_t i = 0; same && i < a->label_count; i++)
        same = strcmp(a->labels[i].key, b->labels[i].key) == 0 &&
               strcmp(a->labels[i].value, b->labels[i].value) == 0;
    return same;
}

static void warn_of_labels(const struct node_pool *pool, const struct ppn_vm_info *info,
                           json_t *answer)
{
    struct ppn_failure why;
    if (info->config.protection.copy == PPN_REPLICA_OFF ||
        !node_replica_lacks_label(pool, info->status.protection.replica_node, &info->config, &why))
        return;

    struct ppn_advice advice = PPN_NEXT(PROTECT_ON, info->config.name);
    advice.cause = PPN_CAUSE_COPY_UNSUITED;
    node_replicas_warn(answer, PPN_ADVISED(PPN_ERROR_REFUSED, advice,
                                           "Until its replica is on a machine with its labels, a "
                                           "failover would break a requirement: %s. See {next}",
                                           why.text));
}

static void poll_outcome(void *context)
{
    struct node_vm_view_buffer buffer;
    struct outcome *outcome = context;
    const struct node_flows *flows = outcome->flows;
    struct vm_host *host = flows->host;
    struct api_request *request = outcome->request;
    struct node_vm vm = outcome->vm;
    const char *done = outcome->done;
    struct api_vm_view view;
    struct ppn_instant now = os_now(flows->pool->loop);
    bool shuts_down = done == node_serve_removed && vm_host_find(host, &vm.info.id, &vm.info) &&
                      vm.info.status.state == PPN_VM_STOPPING;
    bool dying = vm_host_is_dying(host, &vm.info.id); /* a start would be refused */
    if ((shuts_down || dying) && !ppn_due(outcome->shutdown_until, now)) {
        outcome->until = ppn_after(now, ppn_seconds(WRITE_TIMEOUT_S));
        os_timer_after(&outcome->timer, ppn_ms(dying ? WRITE_POLL_MS : OFF_POLL_MS));
        return;
    }
    bool written = vm_host_written(host, &vm.info.id);
    if (!written && !ppn_due(outcome->until, now)) {
        os_timer_after(&outcome->timer, ppn_ms(WRITE_POLL_MS));
        return;
    }
    end_outcome(outcome);
    if (!written) {
        const char *warning = vm_host_warning(host);
        api_reply_error(request, PPN_ERROR_IO, "VM %s: the change cannot be saved: %s",
                        vm.info.config.name,
                        warning[0] != '\0' ? warning : "the disk has not finished writing it yet");
        return;
    }
    if (done != NULL) {
        done = shuts_down ? "removed as soon as its guest has shut down" : done;
        node_serve_replicated(flows, request, &vm,
                              json_pack("{sb ss}", "ok", true, "message", done));
        return;
    }
    struct node_vm listed; /* the host does not know about replicas and backups */
    const struct ppn_demand before = vm.info.config.demand;
    (void)vm_host_find(host, &vm.info.id, &vm.info);
    if (node_vm_by_id(flows->directory, &vm.info.id, &listed) == PPN_OK)
        vm.info.status.protection = listed.info.status.protection;
    node_view_vm(flows, &vm, &buffer, &view);
    json_t *answer = json_pack("{so}", "vm", api_json_vm(&view));
    if (!same_labels(&before, &vm.info.config.demand))
        warn_of_labels(flows->pool, &vm.info, answer);
    node_serve_replicated(flows, request, &vm, answer);
}

void node_serve_outcome(const struct node_flows *flows, struct api_request *request,
                        const struct node_vm *vm, enum ppn_error error, const char *done)
{
    bool why = vm->info.status.reason[0] != '\0';
    if (error == PPN_ERROR_CONFLICT) {
        struct ppn_advice advice = ppn_advice_unpack(&vm->info.status.reason_advice);
        advice.cause = ppn_vm_state_advice(vm->info.status.state).cause;
        api_reply_with(request, error, advice,
                       "VM %s is %s%s%s%s: this is not possible in that state",
                       vm->info.config.name, ppn_vm_state_name(vm->info.status.state),
                       why ? " (" : "", vm->info.status.reason, why ? ")" : "");
        return;
    }
    struct outcome *outcome = error == PPN_OK ? calloc(1, sizeof(*outcome)) : NULL;
    if (outcome == NULL) {
        error = error == PPN_OK ? PPN_ERROR_NO_MEMORY : error;
        api_reply_error(request, error, "VM %s: %s", vm->info.config.name, ppn_error_text(error));
        return;
    }
    struct api_watch watch = {.context = outcome, .gone = on_outcome_gone};
    *outcome = (struct outcome){.flows = flows, .request = request, .vm = *vm, .done = done};
    outcome->until = ppn_after(os_now(flows->pool->loop), ppn_seconds(WRITE_TIMEOUT_S));
    outcome->shutdown_until = ppn_after(os_now(flows->pool->loop), ppn_seconds(SHUTDOWN_TIMEOUT_S));
    os_timer_init(&outcome->timer, flows->pool->loop, poll_outcome, outcome);
    api_request_watch(request, &watch);
    poll_outcome(outcome);
}
