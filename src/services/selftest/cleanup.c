// SPDX-License-Identifier: ISC
/* Asks each machine to delete its leftovers, in rounds, until a complete round finds none. A single
 * answer is not enough, because a VM may be moving to a machine that was already asked. */

#include "lib/base/json.h"
#include "node/api/action.h"
#include "node/pool/too_old.h"
#include "services/selftest/selftest.h"

enum { ROUND_MS = 200, ANSWER_S = 15, CREATION_S = 60, CLEANUP_TIMEOUT_S = 120 };

static void begin_round(struct selftest *test);
static void ask_machine(struct selftest *test);

static bool was_used(const struct selftest *test, const char *machine)
{
    return ppn_json_has(json_object_get(test->state, "used"), machine);
}

static void end_round(struct selftest *test)
{
    const char *machine = test->unclean;
    char text[2 * PPN_FAILURE_TEXT_MAX];
    if (machine[0] != '\0' && !selftest_has_waited(test, ppn_seconds(CLEANUP_TIMEOUT_S))) {
        selftest_wait(test, ppn_ms(ROUND_MS), begin_round);
        return;
    }

    if (machine[0] == '\0') {
        selftest_record(test, "cleanup", test->flows->pool->name, SELFTEST_PASSED,
                        "The test VMs, replicas and backups were deleted.", NULL);
    } else {
        struct ppn_advice advice = PPN_NEXT(DAEMON_LOG, machine);
        ppn_advise(
            text, sizeof(text), &advice,
            "A test VM may be left on %s: %s. The next self-test deletes it. For details, see "
            "{next}",
            machine, test->unclean_cause.text);
        selftest_record(test, "cleanup", machine, SELFTEST_FAILED, text, &advice);
    }
    selftest_finish(test);
}

/* A machine that this test has not used is asked only in case an earlier test has left something. */
static void on_answer(struct selftest *test, const json_t *answer)
{
    const char *machine = json_string_value(json_array_get(test->to_clean, test->peer++));

    selftest_stop_check(test);
    if (answer != NULL ? ppn_json_count(answer, "left") > 0 : was_used(test, machine)) {
        (void)ppn_text_copy(test->unclean, sizeof(test->unclean), machine);
        test->unclean_cause = answer != NULL
                                  ? PPN_FAILURE(PPN_ERROR_BUSY, "it has not finished deleting it")
                                  : test->waiting;
    }
    ask_machine(test);
}

static void on_silence(struct selftest *test)
{
    test->waiting = PPN_FAILURE(PPN_ERROR_TIMEOUT, "the machine is not responding");
    on_answer(test, NULL);
}

static void ask_machine(struct selftest *test)
{
    const char *machine = json_string_value(json_array_get(test->to_clean, test->peer));
    if (machine == NULL) {
        end_round(test);
        return;
    }

    selftest_set_deadline(test, ppn_seconds(ANSWER_S), on_silence);
    selftest_try(test, API_DELETE, NULL, on_answer, "selftest/leftovers?node=%s", machine);
}

static void begin_round(struct selftest *test)
{
    const struct node_pool *pool = test->flows->pool;
    struct node_member member;

    selftest_stop_check(test);
    (void)json_array_clear(test->to_clean);
    for (uint32_t cursor = 0; node_member_next(pool, &cursor, &member);) {
        bool takes_part = (member.rights & PPN_RIGHT_RENTED) == 0 &&
                          node_member_alive(pool, &member.id) &&
                          !node_member_is_too_old(pool, &member.id);
        if (takes_part || was_used(test, member.name) ||
            ppn_node_id_equal(&member.id, &pool->identity.id))
            (void)json_array_append_new(test->to_clean, json_string(member.name));
    }

    test->peer = 0;
    test->unclean[0] = '\0';
    ask_machine(test);
}

static void on_creation_ended(struct selftest *test, const json_t *)
{
    test->began = os_now(test->flows->pool->loop);
    begin_round(test);
}

static void stop_waiting_for_creation(struct selftest *test)
{
    on_creation_ended(test, NULL);
}

/* A request for a VM survives its caller, and even a restart. Repeating it waits for its outcome, so
 * that the VM does not appear after the cleanup. */
static void await_creation(struct selftest *test)
{
    json_t *request = json_object_get(test->state, "creating");

    if (request == NULL)
        on_creation_ended(test, NULL);
    else
        selftest_try(test, API_POST, json_incref(request), on_creation_ended, "vm-creations");
}

/* After a restart, the task is resumed before the daemon has contact with the other machines. */
static void await_members(struct selftest *test)
{
    const struct node_pool *pool = test->flows->pool;
    struct node_member member;

    for (uint32_t cursor = 0; !node_settled(pool) && node_member_next(pool, &cursor, &member);) {
        if (was_used(test, member.name) && !ppn_node_id_equal(&member.id, &pool->identity.id) &&
            !node_member_alive(pool, &member.id)) {
            selftest_wait(test, ppn_ms(ROUND_MS), await_members);
            return;
        }
    }
    await_creation(test);
}

void selftest_cleanup(struct selftest *test)
{
    json_decref(test->to_clean);
    test->to_clean = json_array();
    selftest_set_deadline(test, ppn_seconds(CREATION_S), stop_waiting_for_creation);
    await_members(test);
}
