// SPDX-License-Identifier: ISC
/* The snapshot, the replicas and the moves of the travelling VM. Each check makes the guest write a
 * new stamp to its disk, and then verifies that the result contains that stamp. */

#include "lib/base/advice_json.h"
#include "lib/base/json.h"
#include "services/selftest/selftest.h"

#define SNAPSHOT "selftest"

enum { REPLICA_POLL_MS = 200, REPLICA_TIMEOUT_S = 40 };

/* ---- snapshot ---- */

static void pass_snapshot(struct selftest *test)
{
    selftest_pass(test, "Reverting to a snapshot brought back the earlier data.");
}

static void on_reverted(struct selftest *test, const json_t *)
{
    selftest_expect_stamp(test, selftest_vm(test), test->stamp, pass_snapshot);
}

static void revert(struct selftest *test)
{
    selftest_run_task(test, json_object(), on_reverted, "vms/%s/snapshots/" SNAPSHOT "/revert",
                      selftest_vm(test));
}

static void on_snapshot(struct selftest *test, const json_t *)
{
    (void)selftest_write_stamp(test, selftest_vm(test), revert);
}

static void take_snapshot(struct selftest *test)
{
    selftest_run_task(test, json_pack("{s:s}", "name", SNAPSHOT), on_snapshot, "vms/%s/snapshots",
                      selftest_vm(test));
}

void selftest_snapshot(struct selftest *test)
{
    test->stamp = selftest_write_stamp(test, selftest_vm(test), take_snapshot);
}

/* ---- replica ---- */

static void poll_replica(struct selftest *test);

static void on_replica_state(struct selftest *test, const json_t *answer)
{
    const json_t *vm = json_object_get(answer, "vm");
    const char *note = ppn_json_text(vm, "copy_note");
    json_int_t copied_ms = json_integer_value(json_object_get(vm, "copy_unix_ms")) +
                           json_integer_value(json_object_get(vm, "clock_lead_ms"));
    if (ppn_json_is(vm, "copy_node", selftest_machine(test)->name) &&
        copied_ms >= (json_int_t)test->replica_asked_unix_ms) {
        selftest_pass(test, "The test VM was replicated from %s.", ppn_json_text(vm, "node"));
        return;
    }

    (void)ppn_fail_with(&test->waiting, PPN_ERROR_TIMEOUT,
                        ppn_advice_read(json_object_get(vm, "copy_note_advice")),
                        "the replica has not arrived%s%s", note[0] != '\0' ? ": " : "", note);
    if (note[0] != '\0' && selftest_has_waited(test, ppn_seconds(REPLICA_TIMEOUT_S)))
        selftest_fail(test, &test->waiting);
    else
        selftest_wait(test, ppn_ms(REPLICA_POLL_MS), poll_replica);
}

static void poll_replica(struct selftest *test)
{
    selftest_call(test, API_GET, NULL, on_replica_state, "vms/%s", selftest_vm(test));
}

static void on_update_asked(struct selftest *test, const json_t *answer)
{
    test->replica_asked_unix_ms = ppn_json_count(answer, "asked_unix_ms");
    poll_replica(test);
}

static void ask_for_update(struct selftest *test)
{
    selftest_call(test, API_POST, NULL, on_update_asked, "vms/%s/copy", selftest_vm(test));
}

static void on_protected(struct selftest *test, const json_t *)
{
    test->stamp = selftest_write_stamp(test, selftest_vm(test), ask_for_update);
}

static void on_resident_off(struct selftest *test, const json_t *)
{
    const struct selftest_machine *machine = selftest_machine(test);

    if (machine->stores_replicas)
        selftest_call(test, API_POST,
                      json_pack("{s:s, s:s}", "copy", "own", "copy_on", machine->name),
                      on_protected, "vms/%s/protect", selftest_vm(test));
    else
        selftest_skip(test, &PPN_FAILURE(PPN_ERROR_REFUSED,
                                         "This machine is configured not to store replicas."));
}

/* The machine's own test VM has done its work, and its memory is needed for the next VMs. */
void selftest_replica(struct selftest *test)
{
    selftest_call(test, API_POST, NULL, on_resident_off, "vms/%s/kill", selftest_machine(test)->vm);
}

/* ---- the boot of the replica ---- */

static void on_replica_booted(struct selftest *test, const json_t *)
{
    selftest_pass(test, "A temporary clone of the replica booted, and had the latest data.");
}

void selftest_replica_boot(struct selftest *test)
{
    selftest_run_task(
        test, json_pack("{s:s, s:i}", "vm", selftest_vm(test), "stamp", (int)test->stamp),
        on_replica_booted, "selftest/replica-boots?node=%s", selftest_machine(test)->name);
}

/* ---- move ---- */

static void pass_move(struct selftest *test)
{
    selftest_pass(test, "The test VM moved live from %s, and kept its data.",
                  test->machines[test->plan.home].name);
}

static void on_moved(struct selftest *test, const json_t *result)
{
    if (ppn_json_is(result, "way", "live"))
        selftest_expect_stamp(test, selftest_vm(test), test->stamp, pass_move);
    else
        selftest_fail(test,
                      PPN_ADVISED(PPN_ERROR_IO, (struct ppn_advice){0}, "the move was not live: %s",
                                  ppn_json_text(result, "message")));
}

static void move(struct selftest *test)
{
    selftest_run_task(test, json_pack("{s:s}", "node", selftest_machine(test)->name), on_moved,
                      "vms/%s/move", selftest_vm(test));
}

static void on_move_planned(struct selftest *test, const json_t *answer)
{
    const json_t *plan = json_object_get(answer, "plan");

    if (!ppn_json_is(plan, "way", "restart"))
        test->stamp = selftest_write_stamp(test, selftest_vm(test), move);
    else
        selftest_skip(test, PPN_ADVISED(PPN_ERROR_UNSUPPORTED, (struct ppn_advice){0},
                                        "VMs can move here from %s only with a restart: %s",
                                        ppn_json_text(plan, "from"), ppn_json_text(plan, "why")));
}

void selftest_move(struct selftest *test)
{
    json_t *body = json_pack("{s:s, s:b, s:b}", "node", selftest_machine(test)->name, "dry_run",
                             true, "allow_restart", true);

    selftest_call(test, API_POST, body, on_move_planned, "vms/%s/move", selftest_vm(test));
}
