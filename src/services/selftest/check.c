// SPDX-License-Identifier: ISC
/* The timers of a check, and the ways in which it ends. */

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/mesh/mesh.h"
#include "services/backup/destination/repository.h"
#include "services/selftest/selftest.h"
#include "wg/path.h"

enum { TEXT_MAX = 2 * PPN_FAILURE_TEXT_MAX, LINK_WATCH_MS = 1000 };

static void on_timer(void *context)
{
    struct selftest *test = context;
    test->after_wait(test);
}

static void on_deadline(void *context)
{
    struct selftest *test = context;
    test->at_deadline(test);
}

static void on_link_watch(void *context)
{
    (void)selftest_watch_link(context);
}

void selftest_open_check(struct selftest *test)
{
    os_timer_init(&test->link_watch, test->flows->pool->loop, on_link_watch, test);
    os_timer_init(&test->timer, test->flows->pool->loop, on_timer, test);
    os_timer_init(&test->deadline, test->flows->pool->loop, on_deadline, test);
}

void selftest_wait(struct selftest *test, struct ppn_duration delay, selftest_fn *then)
{
    test->after_wait = then;
    os_timer_after(&test->timer, delay);
}

void selftest_set_deadline(struct selftest *test, struct ppn_duration delay, selftest_fn *then)
{
    test->at_deadline = then;
    os_timer_after(&test->deadline, delay);
}

bool selftest_has_waited(const struct selftest *test, struct ppn_duration timeout)
{
    return ppn_due(ppn_after(test->began, timeout), os_now(test->flows->pool->loop));
}

void selftest_close_call(struct selftest *test)
{
    node_local_call_close(&test->call.local);
    free(test->call.body);
    test->call.body = NULL;
}

void selftest_close_console(struct selftest *test)
{
    node_local_call_close(&test->console.local);
    test->console.vm[0] = '\0';
    test->console.then = NULL;
}

void selftest_stop_check(struct selftest *test)
{
    os_timer_stop(&test->timer);
    os_timer_stop(&test->deadline);
    os_timer_stop(&test->link_watch);
    selftest_close_call(test);
    selftest_close_console(test);
    if (test->plan.check == SELFTEST_BACKUP)
        node_repository_stop_temporary(test->flows->backups);
}

void selftest_store_check(struct selftest *test)
{
    char text[TEXT_MAX];
    bool names_machine = test->plan.check != SELFTEST_CLEANUP;

    (void)snprintf(text, sizeof(text), "%s %s", selftest_row(test)->text,
                   selftest_machine(test)->name);
    node_task_step(test->task,
                   &(struct node_task_step){test->plan.check, names_machine ? text : NULL,
                                            json_deep_copy(test->state)});
}

static void conclude(struct selftest *test, enum selftest_result result, const char *text,
                     const struct ppn_advice *advice)
{
    selftest_stop_check(test);
    if (result != SELFTEST_PASSED || test->plan.check != SELFTEST_PREPARE)
        selftest_record(test, selftest_row(test)->name, selftest_machine(test)->name, result, text,
                        advice);

    selftest_plan_advance(&test->plan, result);
    selftest_store_check(test);
}

void selftest_pass(struct selftest *test, const char *format, ...)
{
    char text[TEXT_MAX];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    conclude(test, SELFTEST_PASSED, text, NULL);
}

void selftest_skip(struct selftest *test, const struct ppn_failure *reason)
{
    conclude(test, SELFTEST_SKIPPED, reason->text, &reason->advice);
}

void selftest_fail(struct selftest *test, const struct ppn_failure *cause)
{
    const char *machine = selftest_machine(test)->name;
    struct ppn_advice advice = cause->advice;
    char text[TEXT_MAX];

    if (advice.next.action != PPN_ACTION_NONE) {
        (void)ppn_text_copy(text, sizeof(text), cause->text);
    } else {
        advice.next = PPN_STEP(DAEMON_LOG, machine);
        ppn_advise(text, sizeof(text), &advice, "%s. For details, see {next} on %s", cause->text,
                   machine);
    }
    conclude(test, SELFTEST_FAILED, text, &advice);
}

/* ---- narrow links ---- */

/* A finding is stored here, because the mesh forgets it whenever it measures a path again. */
static void note_narrow_links(struct selftest *test)
{
    struct node_member member;

    for (uint32_t i = 1; i < test->plan.machine_count; i++) {
        const struct path_candidate *path =
            node_member_by_name(test->flows->pool, test->machines[i].name, &member) &&
                    (member.rights & PPN_RIGHT_RENTED) == 0
                ? node_mesh_proven_path(test->flows->mesh, &member.id)
                : NULL;
        test->machines[i].has_narrow_link |= path != NULL && path_candidate_mtu(path) == 1;
    }
}

bool selftest_watch_link(struct selftest *test)
{
    const struct selftest_machine *machine = selftest_machine(test);

    note_narrow_links(test);
    if (!machine->has_narrow_link) {
        os_timer_after(&test->link_watch, ppn_ms(LINK_WATCH_MS));
        return true;
    }

    selftest_fail_large_packets(test, 0, test->plan.machine);
    return false;
}

void selftest_fail_large_packets(struct selftest *test, uint32_t from, uint32_t to)
{
    selftest_record_large_packets(test, from, true);
    selftest_record_large_packets(test, to, true);
    selftest_fail(test, PPN_ADVISED(PPN_ERROR_TOO_BIG, PPN_NEXT(WHY, test->machines[to].name),
                                    "the connection between %s and %s drops large packets. Raise "
                                    "the MTU on the routers and VPNs between them; see {next}",
                                    test->machines[from].name, test->machines[to].name));
}
