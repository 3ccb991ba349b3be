// SPDX-License-Identifier: ISC
#include "node/api/older.h"

#include <string.h>

#include "base/step.h"

static const struct {
    const char *words;
    enum ppn_cause cause;
} refusals[] = {
    {"has not shown yet that it is at home", PPN_CAUSE_NOT_HOME_YET},
};

void node_older_failure(struct ppn_failure *failure)
{
    for (size_t i = 0; i < sizeof(refusals) / sizeof(refusals[0]); i++) {
        if (failure->advice.cause == PPN_CAUSE_NONE &&
            strstr(failure->text, refusals[i].words) != NULL)
            failure->advice.cause = (uint8_t)refusals[i].cause;
    }
}

void node_older_denial(struct ppn_failure *denial)
{
    if (denial->advice.next.action == PPN_ACTION_NONE &&
        strstr(denial->text, "sudo ppn-node --rejoin") != NULL)
        denial->advice.next = PPN_STEP(REJOIN);
}
