// SPDX-License-Identifier: ISC
#include "services/clone/clone_verify.h"

#include "lib/base/step.h"
#include "node/tasks/tasks.h"
#include "vm/scrub/vm_scrub.h"

/* The replica's first round or a resync can occupy the checksums for hours, and few checksums are
 * valid during that time. */
enum { TIMEOUT_S = 120 };

bool node_clone_verify_cancel(struct node_clone_verify *verify)
{
    bool ran = verify->waiter || verify->verifier.helper;

    if (verify->waiter)
        os_timer_stop(&verify->timeout);
    vm_scrub_cancel(verify->waiter);
    verify->waiter = NULL;
    vm_verifier_cancel(&verify->verifier);
    return ran;
}

static void on_table(void *context, const struct vm_scrub_report *report,
                     const struct ppn_failure *failure)
{
    struct node_clone_verify *verify = context;

    os_timer_stop(&verify->timeout);
    verify->waiter = NULL;
    verify->table = report->table;

    if (failure && report->table.serial == 0)
        node_task_note_unverified(verify->repair->task, failure);
    verify->prepared(verify->repair->context);
}

static void stop_waiting(void *context)
{
    static const struct vm_scrub_report none;
    struct node_clone_verify *verify = context;

    vm_scrub_cancel(verify->waiter);
    on_table(verify, &none,
             &PPN_FAILURE(PPN_ERROR_BUSY, "they are still being updated by other work"));
}

bool node_clone_verify_prepare(struct node_clone_verify *verify)
{
    struct vm_host *host = verify->repair->host;
    struct vm_scrub_request request = {.vm = *node_task_vm(verify->repair->task),
                                       .scope = VM_SCRUB_TABLE,
                                       .done = on_table,
                                       .context = verify};
    struct ppn_failure failure;

    if (!vm_has_checksums(host, &request.vm))
        return false;
    if (vm_scrub_begin(host, &request, &verify->waiter, &failure)) {
        node_task_note_unverified(verify->repair->task, &failure);
        return false;
    }

    os_timer_init(&verify->timeout, verify->loop, stop_waiting, verify);
    os_timer_after(&verify->timeout, ppn_seconds(TIMEOUT_S));
    return true;
}

static uint64_t follow(void *context, [[maybe_unused]] uint64_t verified)
{
    const struct node_clone_verify *verify = context;

    return verify->copied_bytes(verify->repair->context);
}

static void on_verified(void *context, const struct ppn_failure *failure)
{
    const struct node_clone_verify *verify = context;
    const struct node_task_repair *repair = verify->repair;
    const char *lost = verify->verifier.lost;

    if (lost[0] && !repair->accept_damage) {
        verify->verified(repair->context,
                         PPN_ADVISED(PPN_ERROR_CORRUPT,
                                     PPN_NEXT(LIST_SNAPSHOTS, node_task_subject(repair->task)),
                                     "%s are damaged; see {next}. To copy them anyway, accept the "
                                     "damage (--accept-damage)",
                                     lost));
        return;
    }

    if (failure)
        node_task_note_unverified(repair->task, failure);
    else if (lost[0])
        node_task_note(repair->task, "Accepted the damage in %s.", lost);
    verify->verified(repair->context, NULL);
}

void node_clone_verify_begin(struct node_clone_verify *verify, const struct vm_snapshot *snapshot)
{
    struct vm_verifier *verifier = &verify->verifier;
    struct ppn_failure failure;

    *verifier = (struct vm_verifier){.host = verify->repair->host,
                                     .vm = *node_task_vm(verify->repair->task),
                                     .follow = follow,
                                     .done = on_verified,
                                     .context = verify};
    if (vm_has_checksums(verifier->host, &verifier->vm) &&
        vm_verifier_begin_snapshot(verifier, snapshot, &verify->table, &failure))
        node_task_note_unverified(verify->repair->task, &failure);
}
