// SPDX-License-Identifier: ISC
#include "vm/replica/core/replica_report.h"

#include "lib/base/step.h"
#include "lib/model/space.h"
#include "vm/replica/core/replica_choice.h"

/* Fills the first free slot, if there is one. */
static void add_step(struct ppn_advice *advice, struct ppn_step step)
{
    if (advice->next.action == PPN_ACTION_NONE)
        advice->next = step;
    else if (advice->other.action == PPN_ACTION_NONE)
        advice->other = step;
}

void replica_advise_alternative(const struct replica_names *names, struct ppn_advice *advice)
{
    if (names->alternative[0] != '\0')
        add_step(advice, PPN_STEP(PROTECT_ON, names->vm, names->alternative));
}

/* Advises freeing space on the machine that failed, even if the failure's own advice names another
 * machine. A step that the failure's text refers to is kept. */
static void advise_space(const char *machine, struct ppn_advice *advice)
{
    struct ppn_step own = advice->next;
    *advice = (struct ppn_advice){.cause = advice->cause, .next = PPN_STEP(SHOW_SPACE, machine)};
    if (own.action != PPN_ACTION_SHOW_SPACE)
        advice->other = own;
}

static void advise(const struct replica_names *names, bool at_target, struct ppn_failure *failure)
{
    const char *machine = at_target ? names->target : names->source;
    struct ppn_advice *advice = &failure->advice;

    if (failure->code == PPN_ERROR_NO_SPACE || ppn_space_advice_node(advice) != NULL)
        advise_space(machine, advice);
    else if (advice->next.action != PPN_ACTION_NONE)
        return;
    else if (failure->code == PPN_ERROR_BUSY)
        *advice = PPN_NEXT_OR(PPN_STEP(LIST_TASKS), PPN_STEP(DAEMON_LOG, machine));
    else if (!at_target ||
             failure->code != PPN_ERROR_REFUSED) /* a refusal is not explained further in the log */
        advice->next = PPN_STEP(DAEMON_LOG, machine);

    if (at_target)
        replica_advise_alternative(names, advice);
    else if (advice->next.action == PPN_ACTION_SHOW_SPACE)
        add_step(advice, PPN_STEP(MOVE_AWAY, names->vm));
}

bool replica_report_failure(const struct replica_source *source, const struct replica_names *names,
                            struct ppn_failure *failure)
{
    bool busy = replica_source_stays_busy(source);
    if (source->fault == REPLICA_SILENT) {
        (void)ppn_fail_with(failure, PPN_ERROR_TIMEOUT, PPN_NEXT(WHY, names->target),
                            "%s does not answer", names->target);
        replica_advise_alternative(names, &failure->advice);
        return true;
    }
    if (!busy && source->failures == 0)
        return false;

    /* The target puts its own name into its failures. */
    const struct ppn_failure *last = busy ? &source->busy : &source->failure;
    bool at_target = busy ? source->busy_at_target : source->failed_at_target;
    *failure = *last;
    if (!at_target)
        (void)ppn_fail_with(failure, last->code, last->advice, "on %s, %s", names->source,
                            last->text);

    advise(names, at_target, failure);
    return true;
}

bool replica_report_maintenance(const struct replica_source *source,
                                const struct replica_names *names, struct ppn_failure *failure)
{
    const struct ppn_failure *reported = &source->maintenance;
    if (reported->code == PPN_OK || !source->confirmed)
        return false;

    (void)ppn_fail_with(failure, reported->code, reported->advice, "%s cannot check it: %s",
                        names->target, reported->text);
    advise(names, true, failure);
    failure->advice.cause = PPN_CAUSE_COPY_UNCHECKED;
    return true;
}

struct ppn_advice replica_report_delay(const struct replica_source *source,
                                       const struct replica_names *names, int64_t now_ms)
{
    enum ppn_replica_state state = replica_shown(source, now_ms);
    bool late = state == PPN_REPLICA_BEHIND || replica_source_round_is_long(source, now_ms);

    if (source->busy.advice.cause == PPN_CAUSE_COPY_PREPARING ||
        (late && source->phase == REPLICA_HASHING))
        return PPN_CAUSE(COPY_PREPARING);
    if (late && source->phase == REPLICA_TAKING)
        return (struct ppn_advice){.cause = PPN_CAUSE_COPY_READING, .next = PPN_STEP(LIST_TASKS)};
    if (late && state != PPN_REPLICA_FIRST && source->phase != REPLICA_RESTING &&
        source->phase != REPLICA_ASKING)
        return (struct ppn_advice){.cause = PPN_CAUSE_COPY_SENDING,
                                   .next = PPN_STEP(WHY, names->target)};
    return PPN_CAUSE(NONE);
}
