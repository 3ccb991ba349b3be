// SPDX-License-Identifier: ISC
#include "node/vms/spawn/spawn_report.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/step.h"
#include "node/pool/pool.h"
#include "node/vms/vm_owner.h"

/* Keep the text for the image short, because a progress bar must fit next to it. */
static const char *step_text(enum fleet_step step)
{
    static const char *const texts[FLEET_STEP_COUNT] = {
        [FLEET_STEP_RESERVE] = "reserves resources for the VM",
        [FLEET_STEP_IMAGE] = "fetches the image",
        [FLEET_STEP_DISK] = "creates the disk",
        [FLEET_STEP_SEED] = "writes the settings for the first boot",
        [FLEET_STEP_LAUNCH] = "switches the VM on",
    };
    return step < FLEET_STEP_COUNT ? texts[step] : "works on the request";
}

void node_spawn_report_news(struct api_request *request, const struct fleet_action *action,
                            const char *name)
{
    char text[PPN_REASON_MAX + 128];
    struct api_progress line = {
        .stage = fleet_news_name(action->news), .node = name, .text = text, .percent = -1};
    const char *where = name != NULL ? name : "?";
    switch (action->news) {
    case FLEET_NEWS_ACCEPTED:
        (void)snprintf(text, sizeof(text), "accepted; it continues even if you close this window");
        break;
    case FLEET_NEWS_FOLLOWING:
        (void)snprintf(text, sizeof(text), "%s has the same request; waiting for its result",
                       where);
        break;
    case FLEET_NEWS_TRYING:
        (void)snprintf(text, sizeof(text), "asking %s", where);
        break;
    case FLEET_NEWS_WORKING:
        (void)snprintf(text, sizeof(text), "%s %s", where, step_text(action->step));
        line.percent = action->step == FLEET_STEP_IMAGE ? (int)action->percent : -1;
        break;
    case FLEET_NEWS_PREPARED:
        (void)snprintf(text, sizeof(text), "%s is prepared", where);
        break;
    case FLEET_NEWS_COMMITTED:
        (void)snprintf(text, sizeof(text), "%s starts the VM", where);
        break;
    case FLEET_NEWS_REFUSED:
    case FLEET_NEWS_LAUNCH_FAILED:
        (void)snprintf(text, sizeof(text), "%s cannot: %s", where, action->reason);
        break;
    case FLEET_NEWS_NO_ANSWER:
        (void)snprintf(text, sizeof(text), "%s does not answer; trying the next machine", where);
        break;
    case FLEET_NEWS_WAITING:
        (void)snprintf(text, sizeof(text), "no machine can take it now: %s", action->reason);
        break;
    case FLEET_NEWS_IN_SERVICE:
        (void)snprintf(text, sizeof(text), "the VM has started on %s", where);
        break;
    case FLEET_NEWS_FAILED:
    case FLEET_NEWS_LOST:
        (void)snprintf(text, sizeof(text), "%s", action->reason);
        break;
    }
    api_stream_progress(request, &line);
}

/* A node that left is usually only restarting its daemon. */
static bool is_dead(const struct node_pool *pool, const struct ppn_node_id *id)
{
    struct gossip_member seen;
    return !ppn_node_id_equal(id, &pool->identity.id) &&
           node_gossip_member(pool, id, &seen) == PPN_OK &&
           (seen.state == GOSSIP_DEAD || seen.state == GOSSIP_UNREACHABLE);
}

enum ppn_error node_spawn_report_boot(const struct node_pool *pool, struct api_request *request,
                                      const struct ppn_node_id *target, const struct node_vm *vm,
                                      struct node_boot_wait *wait, struct ppn_failure *failure)
{
    char scratch[PPN_FINGERPRINT_TEXT];
    const char *where = node_member_name(pool, target, scratch);
    if (is_dead(pool, target))
        return ppn_fail_with(failure, PPN_ERROR_UNREACHABLE, PPN_NEXT(WHY, where),
                             "the VM was started on %s, which no longer answers; see {next}",
                             where);
    if (vm == NULL && wait->listed)
        return ppn_fail(failure, PPN_ERROR_CONFLICT,
                        "the VM was removed before its first boot finished");
    if (vm == NULL)
        return PPN_OK;
    wait->listed = true;
    const char *note = vm->info.status.reason;
    if (vm->info.status.state == PPN_VM_FAILED || vm->info.status.state == PPN_VM_STOPPED)
        return ppn_fail_with(
            failure, PPN_ERROR_CONFLICT, ppn_advice_unpack(&vm->info.status.reason_advice), "%s",
            note[0] != '\0' ? note : "the VM stopped before its first boot finished");
    char problem[PPN_REASON_MAX + 1];
    struct ppn_advice advice =
        ppn_vm_problem_text(vm->info.status.problem, vm->info.config.name, problem);
    if (vm->info.status.problem != PPN_PROBLEM_NONE)
        return ppn_fail_with(failure, PPN_ERROR_CONFLICT, advice, "%s", problem);
    struct api_progress line = {
        .stage = fleet_news_name(FLEET_NEWS_WAITING), .node = where, .text = note, .percent = -1};
    bool is_new = note[0] != '\0' && strcmp(note, wait->note) != 0;
    (void)ppn_text_copy(wait->note, sizeof(wait->note), note);
    if (is_new)
        api_stream_progress(request, &line);
    return PPN_OK;
}
