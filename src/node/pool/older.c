// SPDX-License-Identifier: ISC
#include "node/pool/older.h"

#include <string.h>

#include "base/step.h"

static const struct {
    const char *words;
    enum ppn_cause cause;
} refusals[] = {
    {"has not shown yet that it is at home", PPN_CAUSE_NOT_HOME_YET},
    {"wrong password for ", PPN_CAUSE_PASSWORD_WRONG},
};

void node_older_failure(struct ppn_failure *failure)
{
    for (size_t i = 0; i < sizeof(refusals) / sizeof(refusals[0]); i++) {
        if (failure->advice.cause == PPN_CAUSE_NONE &&
            strstr(failure->text, refusals[i].words) != NULL)
            failure->advice.cause = refusals[i].cause;
    }
}

void node_older_denial(struct ppn_failure *denial)
{
    if (denial->advice.next.action == PPN_ACTION_NONE &&
        strstr(denial->text, "sudo ppn-node --rejoin") != NULL)
        denial->advice.next = PPN_STEP(REJOIN);
}

void node_older_vm(struct ppn_vm_info *info)
{
    enum { PROBLEM_START = 16 }; /* the rest of a problem's text has changed since */
    struct ppn_vm_status *status = &info->status;
    char problem[PPN_REASON_MAX + 1];
    if (status->protection.replica_advice.text[0] == '\0' &&
        strstr(status->protection.replica_note, " could not start it") != NULL)
        status->protection.replica_advice = ppn_advice_pack(PPN_CAUSE(COPY_CANNOT_START));
    if (status->reason[0] == '\0' || status->reason_advice.text[0] != '\0')
        return;
    struct ppn_advice advice = ppn_vm_problem_text(status->problem, info->config.name, problem);
    if (strncmp(status->reason, problem, PROBLEM_START) == 0) {
        advice.cause = PPN_CAUSE_GUEST_PROBLEM;
        ppn_vm_explain(status, advice, "%s", problem);
    } else if (strstr(status->reason, " confirms that it was not started elsewhere") != NULL) {
        advice = PPN_NEXT(THAW, info->config.name);
        advice.cause = strncmp(status->reason, "frozen", strlen("frozen")) == 0
                           ? PPN_CAUSE_FROZEN
                           : PPN_CAUSE_UNCONFIRMED;
        status->reason_advice = ppn_advice_pack(advice);
    }
}
