// SPDX-License-Identifier: ISC
#include "services/problem/core/evaluate_retries.h"

void problem_report_vm_retries(struct problem_list *list, const struct problem_subject *vm,
                               const char *node, const struct ppn_vm_status *status)
{
    const struct ppn_protection_status *protection = &status->protection;
    struct ppn_advice noted = ppn_advice_unpack(&protection->replica_advice);

    if (noted.cause == PPN_CAUSE_COPY_LACKS_SNAPSHOT)
        PROBLEM_ADD(list, REPLICA_SNAPSHOTS, vm, protection->replica_node,
                    protection->replica_note);
    if (noted.cause == PPN_CAUSE_COPY_UNSUITED)
        PROBLEM_ADD(list, REPLICA_UNSUITED, vm, protection->replica_note);
    if (noted.cause == PPN_CAUSE_COPY_UNCHECKED)
        problem_advise(PROBLEM_ADD(list, REPLICA_UNCHECKED, vm, protection->replica_node,
                                   protection->replica_note),
                       &noted);

    if (protection->voters_overdue)
        PROBLEM_ADD(list, FAILOVER_UNAVAILABLE, vm, protection->voter_note);
    if (status->damage.scrub_note[0] != '\0' && !status->damage.metadata)
        PROBLEM_ADD(list, SCRUB_FAILED, vm, node, status->damage.scrub_note);
    if (status->merge_note[0] != '\0')
        PROBLEM_ADD_ROW(list,
                        status->merge_lacks_space ? PROBLEM_MERGE_NO_SPACE : PROBLEM_MERGE_FAILED,
                        vm, node, status->merge_note);
}

void problem_report_move(struct problem_list *list, const struct problem_subject *node,
                         const char *vm, const struct ppn_failure *failure)
{
    struct problem *problem = PROBLEM_ADD(list, MOVE_STUCK, node, vm, failure->text);

    if (failure->code == PPN_ERROR_NO_SPACE)
        problem->advice.next = PPN_STEP(SHOW_SPACE, node->name);
    else if (failure->advice.next.action != PPN_ACTION_NONE)
        problem->advice.next = failure->advice.next;
}

static struct ppn_step first_step(const char *here, const struct ppn_failure *failure)
{
    if (failure->code == PPN_ERROR_NO_SPACE || ppn_space_advice_node(&failure->advice) != NULL)
        return PPN_STEP(SHOW_SPACE, here);
    return failure->advice.next.action != PPN_ACTION_NONE ? failure->advice.next
                                                          : PPN_STEP(DAEMON_LOG, here);
}

void problem_report_failover(struct problem_list *list, const struct problem_subject *owner,
                             const char *vm, const char *here, const struct ppn_failure *failure)
{
    PROBLEM_ADD(list, FAILOVER_FAILED, owner, vm, here, failure->text)->advice.other =
        first_step(here, failure);
}

void problem_report_stuck_failover(struct problem_list *list, const struct problem_subject *here,
                                   const char *vm, const struct ppn_failure *failure)
{
    PROBLEM_ADD(list, FAILOVER_STUCK, here, vm, here->name, failure->text)->advice.next =
        first_step(here->name, failure);
}

void problem_report_settings(struct problem_list *list, const struct problem_subject *here,
                             bool omitted)
{
    if (omitted)
        PROBLEM_ADD(list, SETTINGS_NOT_BACKED_UP, here);
}
