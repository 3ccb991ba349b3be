// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>

#include "pool/admission/author.h"
#include "api/api_request.h"
#include "lib/base/log.h"
#include "lib/base/name.h"
#include "services/events/events.h"
#include "node/pool/flows.h"
#include "node/api/action.h"
#include "node/pool/pool.h"
#include "node/api/find.h"
#include "node/membership/log.h"
#include "node/vms/directory.h"
#include "node/vms/ownership.h"
#include "node/vms/vanished.h"

/* A VM whose machine is gone. This node signs that the VM belongs to nobody: into the log, which
 * every release reads, and then as a record with the next epoch. So every machine knows it, even the
 * lost one if it returns. */

struct giving_up {
    const struct node_flows *flows;
    struct api_request *request; /* NULL: nobody waits any more */
    struct node_vm vm;
};

static void on_gone(void *context, struct api_request *request)
{
    struct giving_up *giving_up = context;
    (void)request;
    giving_up->request = NULL;
}

/* The entry in the log is enough to keep the VM off, so a record that fails is only logged. */
static void on_recorded(void *context, const struct ppn_ownership_record *record,
                        const struct ppn_failure *failure)
{
    struct giving_up *giving_up = context;
    (void)record;
    if (failure != NULL)
        ppn_log(PPN_LOG_WARN, "owner-unwritten", "text=\"%s\"", failure->text);
    if (giving_up->request != NULL)
        api_reply_done(giving_up->request, "removed");
    free(giving_up);
}

static void on_done(void *context, const struct ppn_failure *failure)
{
    struct giving_up *giving_up = context;
    const struct node_flows *flows = giving_up->flows;
    struct api_request *request = giving_up->request;
    struct ppn_failure why = {0};
    if (failure == NULL && flows->ownership != NULL &&
        node_vm_disowned(flows->pool, &giving_up->vm)) {
        node_events_vm(flows->events, &giving_up->vm, true);
        if (node_ownership_lose(flows->ownership, &giving_up->vm, on_recorded, giving_up, &why) !=
            PPN_OK)
            on_recorded(giving_up, NULL, &why);
        return;
    }
    if (request != NULL && failure != NULL)
        api_reply_failure(request, failure);
    else if (request != NULL)
        api_reply_with(request, PPN_ERROR_CONFLICT, PPN_NEXT(SHOW_LOG),
                       "the log has another entry about %s, which takes precedence: see {next}",
                       giving_up->vm.info.config.name);
    free(giving_up);
}

/* False: the VM's machine is not lost, and the request got an error. */
static bool is_lost(const struct node_flows *flows, struct api_request *request,
                    const struct node_vm *vm)
{
    const struct node_pool *pool = flows->pool;
    struct gossip_member member = {.state = GOSSIP_UNKNOWN};
    char scratch[PPN_FINGERPRINT_TEXT];
    const char *on = node_member_name(pool, &vm->node, scratch);
    bool here = ppn_node_id_equal(&vm->node, &pool->identity.id);
    (void)!node_gossip_member(pool, &vm->node, &member);
    if (here || member.state == GOSSIP_ALIVE || member.state == GOSSIP_SUSPECT) {
        api_reply_with(request, PPN_ERROR_CONFLICT, PPN_NEXT(REMOVE, vm->info.config.name),
                       "%s is on %s, which is online: {next}", vm->info.config.name, on);
        return false;
    }
    if (member.state == GOSSIP_UNKNOWN && !node_settled(pool)) {
        api_reply_error(request, PPN_ERROR_BUSY,
                        "%s started a moment ago and does not know yet whether %s is online; try "
                        "again in a minute",
                        pool->name, on);
        return false;
    }
    return true;
}

static enum ppn_error sign(const struct node_flows *flows, const struct node_vm *vm,
                           struct admission_made *made, struct ppn_failure *why)
{
    const struct node_pool *pool = flows->pool;
    struct admission_vm said, next = {.id = vm->info.id,
                                      .home = vm->node,
                                      .attempt = vm->info.ownership.assignment.attempt,
                                      .number = vm->info.status.address.ipv6[15]};
    if (next.number < ADMISSION_VM_FIRST || next.number > ADMISSION_VM_LAST)
        next.number = 0;
    if (admission_vm_find(pool->log, &vm->info.id, &said)) {
        next.home = said.home;
        next.number = said.number;
    }
    return node_log_make_vm(flows->log, &next, made, why);
}

/* A name means a vanished VM only if no listed VM has it. */
static bool find_vanished(const struct node_call *call, struct node_vm *found)
{
    const struct node_directory *directory = call->flows->directory;
    bool by_name = node_vm_by_name(directory, call->ref.text, found) == PPN_ERROR_NOT_FOUND;
    const struct node_vm *vm;

    for (uint32_t cursor = 0; (vm = node_vanished_next(directory, &cursor)) != NULL;) {
        if ((call->ref.is_id && ppn_request_id_equal(&call->ref.id, &vm->info.id)) ||
            (by_name && strcmp(call->ref.text, vm->info.config.name) == 0)) {
            *found = *vm;
            return true;
        }
    }
    return false;
}

/* Its machine is gone, or has lost it: the VM belongs to nobody from now on. */
static void serve_vm_lost(const struct node_call *call)
{
    static struct admission_made made;
    const struct node_flows *flows = call->flows;
    struct ppn_failure why = {0};
    struct node_vm vm;
    if (!find_vanished(call, &vm) && (!node_serve_which(flows, call->request, &call->ref, &vm) ||
                                      !is_lost(flows, call->request, &vm)))
        return;
    if (sign(flows, &vm, &made, &why) != PPN_OK) {
        api_reply_failure(call->request, &why);
        return;
    }
    struct giving_up *giving_up = node_call_allocate(call, sizeof(*giving_up));
    if (giving_up == NULL)
        return;
    struct api_watch watch = {.context = giving_up, .gone = on_gone};
    *giving_up = (struct giving_up){flows, call->request, vm};
    api_request_watch(call->request, &watch);
    node_log_submit(flows->log, admission_made_slice(&made), on_done, giving_up);
}

const struct node_action node_action_vm_lost = {
    .no_vm = true, .star = NODE_STAR_VM, .run = serve_vm_lost};
