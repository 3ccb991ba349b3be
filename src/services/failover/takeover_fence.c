// SPDX-License-Identifier: ISC
#include "services/failover/takeover_fence.h"

#include <stdio.h>
#include <stdlib.h>

#include "lib/base/advice_json.h"
#include "lib/base/step.h"
#include "node/api/survey.h"
#include "node/pool/flows.h"
#include "node/pool/pool.h"
#include "node/pool/too_old.h"
#include "services/replica/replicas.h"
#include "vm/host/control/vm_hold.h"
#include "vm/host/vm_host.h"

enum { FENCE_S = 120, ANSWER_S = 20 };

/* ---- at the target ---- */

static bool on_answer(void *context, const struct ppn_node_id *, json_t *answer)
{
    struct node_fence_request *request = context;
    struct ppn_failure refusal;

    if (json_is_true(json_object_get(answer, "fenced")))
        request->failure.code = PPN_OK;
    else if (ppn_failure_read(json_object_get(answer, "error"), "code", "message", &refusal))
        (void)ppn_fail(&request->failure, refusal.code, "%s", refusal.text);
    return false;
}

static void on_asked(void *context)
{
    struct node_fence_request *request = context;
    request->survey = NULL;
    request->done(request->context, request->failure.code ? &request->failure : NULL);
}

bool node_fence_ask(struct node_fence_request *request, const struct node_flows *flows,
                    const struct ppn_node_id *machine, const struct ppn_request_id *vm)
{
    char id[PPN_UUID_TEXT], path[sizeof("/v1/vms//fence") + PPN_UUID_TEXT];
    ppn_request_id_text(vm, id);
    (void)snprintf(path, sizeof(path), "/v1/vms/%s/fence", id);

    if (node_check_release(flows->pool, machine, &request->failure) == PPN_OK)
        (void)ppn_fail(&request->failure, PPN_ERROR_TIMEOUT,
                       "the VM's machine did not confirm that the VM is off; try again");
    request->survey = node_survey_begin(&(struct node_survey_config){.flows = flows,
                                                                     .path = path,
                                                                     .query = "",
                                                                     .post = true,
                                                                     .only = *machine,
                                                                     .timeout_s = ANSWER_S,
                                                                     .context = request,
                                                                     .answered = on_answer,
                                                                     .done = on_asked});
    return request->survey != NULL;
}

void node_fence_cancel(struct node_fence_request *request)
{
    if (request->survey != NULL)
        node_survey_cancel(request->survey);
    request->survey = NULL;
}

/* ---- at the VM's machine ---- */

struct node_fence {
    struct node_fence **list, *next;
    struct ppn_request_id vm;
    struct vm_hold *hold;
    struct os_timer expiry;
};

static void remove_fence(struct node_fence **link)
{
    struct node_fence *fence = *link;
    *link = fence->next;

    os_timer_stop(&fence->expiry);
    vm_hold_release(fence->hold);
    free(fence);
}

static struct node_fence **find(struct node_fence **link, const struct ppn_request_id *vm)
{
    while (*link != NULL && !ppn_request_id_equal(&(*link)->vm, vm))
        link = &(*link)->next;
    return link;
}

static void on_expiry(void *context)
{
    const struct node_fence *fence = context;
    struct node_fence **link = find(fence->list, &fence->vm);
    if (*link != NULL)
        remove_fence(link);
}

static void on_guest(void *context)
{
    struct node_fence *fence = context;
    if (vm_hold_guest(fence->hold) == VM_HOLD_GONE)
        os_timer_after(&fence->expiry, ppn_ms(0));
}

static struct node_fence *add(struct node_fence **fences, const struct node_flows *flows,
                              const struct ppn_request_id *vm, struct ppn_failure *failure)
{
    struct ppn_vm_info info;
    if (!vm_host_find(flows->host, vm, &info) || !ppn_is_damaged(&info.status.damage)) {
        (void)ppn_fail(failure, PPN_ERROR_CONFLICT,
                       "%s is on, and the VM's disk there is not damaged; move the VM instead",
                       flows->pool->name);
        return NULL;
    }

    struct node_fence *fence = calloc(1, sizeof(*fence));
    (void)ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    if (fence == NULL || vm_hold_take(flows->host, vm, "it is being started from its replica",
                                      on_guest, fence, &fence->hold, failure) != PPN_OK) {
        free(fence);
        return NULL;
    }

    fence->vm = *vm;
    fence->list = fences;
    fence->next = *fences;
    os_timer_init(&fence->expiry, flows->pool->loop, on_expiry, fence);
    *fences = fence;
    return fence;
}

enum ppn_error node_fence_set(struct node_fence **fences, const struct node_flows *flows,
                              const struct ppn_request_id *vm, struct ppn_failure *failure)
{
    if (node_replicas_vm_is_missing(flows->replicas, vm))
        return PPN_OK;

    struct node_fence *fence = *find(fences, vm);
    if (fence == NULL)
        fence = add(fences, flows, vm, failure);
    if (fence == NULL)
        return failure->code;

    os_timer_after(&fence->expiry, ppn_seconds(FENCE_S));
    vm_hold_kill(fence->hold);
    if (vm_hold_guest(fence->hold) == VM_HOLD_OFF)
        return PPN_OK;
    return ppn_fail(failure, PPN_ERROR_BUSY,
                    "the VM has not stopped on %s; switch that machine off, and try again",
                    flows->pool->name);
}

void node_fences_close(struct node_fence **fences)
{
    while (*fences != NULL)
        remove_fence(fences);
}
