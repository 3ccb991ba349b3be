// SPDX-License-Identifier: ISC
/* Chooses the machines, and boots a VM on each of them. */

#include <arpa/inet.h>
#include <stdlib.h>

#include "lib/base/advice_json.h"
#include "lib/base/json.h"
#include "node/api/action.h"
#include "node/keys/keys.h"
#include "node/keys/new_vms.h"
#include "node/pool/too_old.h"
#include "node/vms/spawn/placement_view.h"
#include "services/selftest/guest_image.h"
#include "services/selftest/selftest.h"

#define MEMORY_BYTES (UINT64_C(64) << 20)
#define DISK_BYTES   (UINT64_C(128) << 20)

enum { SUSPECT_TIMEOUT_S = 15, SUSPECT_POLL_MS = 500 };

/* ---- prepare ---- */

static void on_uploaded(struct selftest *test, const json_t *)
{
    selftest_pass(test, "The guest is ready.");
}

static void list_machines(struct selftest *test)
{
    const struct node_pool *pool = test->flows->pool;
    struct selftest_plan *plan = &test->plan;
    struct node_member member;

    for (uint32_t cursor = 0; node_member_next(pool, &cursor, &member);) {
        if (ppn_node_id_equal(&member.id, &pool->identity.id))
            continue;
        if (plan->machine_count < SELFTEST_MACHINES_MAX)
            (void)ppn_text_copy(test->machines[plan->machine_count++].name, PPN_NAME_MAX + 1,
                                member.name);
        else
            selftest_record(test, "boot", member.name, SELFTEST_SKIPPED,
                            "The pool has more machines than one self-test can use.", NULL);
    }
}

/* If another self-test is running, this test ends without a cleanup or a result, because the two
 * tests would delete each other's VMs. */
static void on_tasks(struct selftest *test, const json_t *answer)
{
    const json_t *tasks = json_object_get(answer, "tasks");
    char image[PPN_NAME_MAX + 1];

    for (size_t i = 0; i < json_array_size(tasks); i++) {
        const json_t *task = json_array_get(tasks, i);
        const char *node = ppn_json_text(task, "node");
        if (ppn_json_is(task, "kind", SELFTEST_KIND) && strcmp(node, test->machines[0].name) != 0) {
            node_task_end(test->task,
                          PPN_ADVISED(PPN_ERROR_CONFLICT, PPN_NEXT(LIST_TASKS),
                                      "a self-test is already running on %s; see {next}", node),
                          NULL);
            return;
        }
    }

    list_machines(test);
    selftest_image_name(image);
    selftest_call(test, API_PUT, NULL, on_uploaded, "images/%s?firmware=bios", image);
}

void selftest_prepare(struct selftest *test)
{
    selftest_call(test, API_GET, NULL, on_tasks, "tasks?unfinished=1");
}

/* ---- the guest ---- */

static int compare_times(const void *a, const void *b)
{
    return (*(const int64_t *)a > *(const int64_t *)b) -
           (*(const int64_t *)a < *(const int64_t *)b);
}

static void on_read_back(struct selftest *test)
{
    qsort(test->flush_ns, SELFTEST_FLUSH_SAMPLES, sizeof(test->flush_ns[0]), compare_times);
    int64_t median_ns = test->flush_ns[SELFTEST_FLUSH_SAMPLES / 2] - test->round_trip_ns;
    int64_t tenths_ms = median_ns > 0 ? (median_ns + 99999) / 100000 : 1;

    selftest_measure(test, test->plan.machine, "flush_ms", json_real((double)tenths_ms / 10));
    selftest_pass(test, "The test VM booted, and wrote to its disk.");
}

static void measure_round_trip(struct selftest *test);

static void on_flushed(struct selftest *test)
{
    test->flush_ns[test->tries++] = test->console.took.ns;
    if (test->tries < SELFTEST_FLUSH_SAMPLES)
        measure_round_trip(test);
    else
        selftest_expect_stamp(test, selftest_machine(test)->vm, test->last_stamp, on_read_back);
}

static void on_echoed(struct selftest *test)
{
    if (test->tries == 0 || test->console.took.ns < test->round_trip_ns)
        test->round_trip_ns = test->console.took.ns;
    test->last_stamp = selftest_write_stamp(test, selftest_machine(test)->vm, on_flushed);
}

/* The flush time is what a write and a flush add to the console's own round trip. */
static void measure_round_trip(struct selftest *test)
{
    selftest_ask(test, selftest_machine(test)->vm, selftest_request_echo(test->tries), ppn_ms(0),
                 on_echoed);
}

/* ---- the VM ---- */

static void on_created(struct selftest *test, const json_t *answer)
{
    const json_t *vm = json_object_get(answer, "vm");
    enum ppn_error error = answer != NULL ? PPN_OK : test->waiting.code;

    /* After these errors, the request may still be in progress. */
    if (error != PPN_ERROR_CLOSED && error != PPN_ERROR_TIMEOUT)
        (void)json_object_del(test->state, "creating");
    if (answer == NULL) {
        selftest_fail(test, &test->waiting);
        return;
    }
    if (!ppn_json_is(vm, "state", "running")) {
        selftest_fail(
            test, PPN_ADVISED(PPN_ERROR_IO, ppn_advice_read(json_object_get(vm, "reason_advice")),
                              "the test VM did not start: %s", ppn_json_text(vm, "reason")));
        return;
    }

    bool kvm = !ppn_json_is(vm, "isolation", "tcg");
    selftest_measure(test, test->plan.machine, "kvm", json_boolean(kvm));
    (void)inet_pton(AF_INET, ppn_json_text(vm, "ipv4"), selftest_machine(test)->ipv4);

    test->tries = 0;
    measure_round_trip(test);
}

/* Encryption follows the pool's default. The group keeps the VM away from all others, and emulation
 * puts nothing at risk, because the guest is PPN's own. */
static json_t *describe_vm(struct selftest_machine *machine)
{
    char name[PPN_NAME_MAX + 1], image[PPN_NAME_MAX + 1];

    selftest_new_id(machine->vm);
    selftest_vm_name(machine->vm, name);
    selftest_image_name(image);
    return json_pack(
        "{s:s, s:b, s:s, s:s, s:s, s:s, s:I, s:I, s:b, s:b, s:s, s:s, s:b}", "id", machine->vm,
        "fresh", true, "name", name, "image", image, "node", machine->name, "group", "ppn-selftest",
        "memory_bytes", (json_int_t)MEMORY_BYTES, "disk_bytes", (json_int_t)DISK_BYTES, "private",
        true, "allow_emulation", true, "restart", "never", "copy", "off", "no_backup", true);
}

/* The step runs again once the request is stored, so that a cleanup can wait for its outcome. */
static void store_request(struct selftest *test)
{
    struct selftest_machine *machine = selftest_machine(test);

    (void)ppn_json_put(test->state, "creating", describe_vm(machine));
    (void)json_array_append_new(json_object_get(test->state, "used"), json_string(machine->name));
    selftest_stop_check(test);
    selftest_store_check(test);
}

/* ---- the machine ---- */

static enum placement_reason choose_machine(const struct selftest *test, struct ppn_failure *why)
{
    const struct node_flows *flows = test->flows;
    const struct ppn_demand demand = {.memory_bytes = MEMORY_BYTES,
                                      .disk_bytes = DISK_BYTES,
                                      .vcpus = 1,
                                      .private_only = true,
                                      .allow_emulation = true,
                                      .encrypted = node_new_vms_encrypted(flows)};
    const struct placement_request request = {.demand = &demand,
                                              .asker_rights = node_rights(flows->pool)};
    struct placement_verdict verdict = {.reason = PLACEMENT_UNKNOWN};
    size_t count = 0;
    struct placement_node *nodes =
        node_placement_view(flows->pool, flows->peers, flows->keys, &count);

    (void)ppn_fail(why, PPN_ERROR_NOT_FOUND, "it is no longer in the pool");
    for (size_t i = 0; nodes != NULL && i < count; i++)
        if (strcmp(nodes[i].name, test->machines[test->plan.machine].name) == 0 &&
            placement_fit(&nodes[i], &request, &verdict) != PLACEMENT_FITS)
            placement_refuse(&nodes[i], &request, &verdict, why);
    free(nodes);
    return verdict.reason;
}

/* A machine that is off, busy or not meant for VMs is skipped, but a machine without a usable disk
 * fails the check. */
static void refuse(struct selftest *test, enum placement_reason reason,
                   const struct ppn_failure *why)
{
    const char *name = selftest_machine(test)->name;
    struct ppn_failure failure;
    (void)ppn_fail_with(&failure, PPN_ERROR_REFUSED, why->advice, "%s cannot take a test VM: %s",
                        name, why->text);

    if (reason == PLACEMENT_DISK || reason == PLACEMENT_DISK_TOTAL ||
        reason == PLACEMENT_DISK_FAILED)
        selftest_fail(test, &failure);
    else
        selftest_skip(test, &failure);
}

static void check_capacity(struct selftest *test)
{
    struct ppn_failure why;
    enum placement_reason reason = choose_machine(test, &why);

    if (reason == PLACEMENT_FITS)
        store_request(test);
    else
        refuse(test, reason, &why);
}

static void on_machine(struct selftest *test, const json_t *answer)
{
    struct selftest_machine *machine = selftest_machine(test);

    machine->stores_replicas = ppn_json_flag(answer, "copies");
    (void)json_array_append_new(json_object_get(test->result, "machines"),
                                json_pack("{s:s, s:b, s:b, s:b, s:b, s:i}", "node", machine->name,
                                          "kvm", ppn_json_flag(answer, "kvm"), "kernel_wireguard",
                                          ppn_json_flag(answer, "kernel_wireguard"),
                                          "large_packets", false, "large_packets_tested", false,
                                          "flush_ms", 0));
    check_capacity(test);
}

void selftest_boot(struct selftest *test)
{
    const struct node_pool *pool = test->flows->pool;
    const struct selftest_machine *machine = selftest_machine(test);
    struct node_member member = {0};
    struct ppn_failure why;
    if (machine->vm[0] != '\0') {
        selftest_try(test, API_POST, json_incref(json_object_get(test->state, "creating")),
                     on_created, "vm-creations");
        return;
    }

    (void)node_member_by_name(pool, machine->name, &member);
    bool is_alive = test->plan.machine == 0 || node_member_alive(pool, &member.id);
    if ((member.rights & PPN_RIGHT_RENTED) != 0)
        selftest_skip(test, &PPN_FAILURE(PPN_ERROR_REFUSED, "Rented machines are not tested."));
    else if (!is_alive && node_member_may_hear(pool, &member.id) &&
             !selftest_has_waited(test, ppn_seconds(SUSPECT_TIMEOUT_S)))
        selftest_wait(test, ppn_ms(SUSPECT_POLL_MS), selftest_boot);
    else if (!is_alive)
        selftest_skip(test, PPN_ADVISED(PPN_ERROR_UNREACHABLE, PPN_NEXT(WHY, machine->name),
                                        "%s is offline. If it is switched on, see {next}",
                                        machine->name));
    else if (node_check_release(pool, &member.id, &why) != PPN_OK)
        selftest_skip(test, &why);
    else
        selftest_call(test, API_GET, NULL, on_machine, "selftest/machine?node=%s", machine->name);
}
