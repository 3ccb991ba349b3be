// SPDX-License-Identifier: ISC
#include "services/backup/restore/restore_test.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "lib/base/json.h"
#include "lib/base/retry.h"
#include "lib/base/step.h"
#include "lib/model/disk_layout.h"
#include "lib/model/space.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_file.h"
#include "node/keys/keys.h"
#include "node/vms/directory.h"
#include "node/vms/spawn/placement_view.h"
#include "services/backup/restore/restore_fetch.h"
#include "services/clone/clone_key.h"
#include "services/clone/clone_order.h"
#include "vm/arrival/vm_test_boot.h"
#include "vm/qemu/vm_launch.h"

enum {
    KEY_POLL_MS = 100,
    SAVE_MAX_S = 300, /* a restart repeats at most this much of a verification */
    /* how long to wait for a verdict after the disk is disconnected, as happens at power-off */
    VERDICT_GRACE_S = 3
};

enum step { FIND_BACKUP, FETCH, BOOT, STEPS };

static const struct ppn_failure no_memory = {.code = PPN_ERROR_NO_MEMORY, .text = "out of memory"};

struct test {
    struct node_restore_tests *tests;
    const struct node_flows *flows;
    struct node_task *task;
    struct restic_repository repo;
    char snapshot[RESTIC_ID_TEXT];
    bool reports; /* the guest has cloud-init, and reports its boot */
    struct node_restic *job;
    struct vm_manifest manifest;
    struct vm_arrival *arrival;
    struct vm_test_boot *trial;
    bool removing, booted;
    int server_fd, client_fd; /* the NBD connection */
    struct ppn_failure disconnected;
    struct node_backup_pin pin;
    struct node_restore_fetch verification;
    uint32_t saves;
    bool verified; /* the verification has ended, with `outcome` */
    struct ppn_failure outcome;
    struct report_event event;
    struct ppn_failure failure;
};

/* Removes what ties the VM to certain machines, but keeps its isolation requirement. */
static void unbind(struct ppn_vm_config *config)
{
    vm_config_of_copy(config);
    (void)snprintf(config->name, sizeof(config->name), NODE_RESTORE_TEST_KIND);
    memset(config->group, 0, sizeof(config->group));
    memset(config->demand.labels, 0, sizeof(config->demand.labels));
    config->protection = (struct ppn_protection){0};
    config->demand.label_count = 0;
    config->demand.lan = false;
    config->demand.vlan = 0;
    config->demand.firewall = (struct ppn_firewall){0};
    config->demand.disk_default = false;
    config->demand.thin = false; /* a test reserves a fixed amount */
    config->demand.priority = 0;
    config->demand.min_memory_bytes = 0;
    config->demand.io_limits = (struct ppn_io_limits){};
    config->no_network = true;
}

static void stop_work(struct test *test)
{
    node_restic_cancel(test->job);
    vm_test_boot_close(test->trial);
    node_restore_fetch_cancel(&test->verification);
    test->job = NULL;
    test->trial = NULL;
}

static void discard_guest(struct test *test)
{
    stop_work(test);
    vm_arrival_discard(test->arrival);
    test->arrival = NULL;
    vm_launch_clean(node_task_id(test->task));
    os_close(&test->server_fd);
    os_close(&test->client_fd);
}

static void close_test(void *work)
{
    struct test *test = work;

    discard_guest(test);
    node_backup_unpin(test->tests->backups, &test->pin);
}

static json_t *result_of(const struct test *test)
{
    static const char *const seen[] = {[VM_BOOT_VERDICT_DISK] =
                                           "its system wrote to its disk and then became idle",
                                       [VM_BOOT_VERDICT_LOGIN] = "it showed its login prompt",
                                       [VM_BOOT_VERDICT_CLOUD_INIT] = "cloud-init finished"};
    const struct report_event *event = &test->event;
    const char *name = node_task_subject(test->task), *node = test->flows->pool->name;
    json_auto_t *verdict =
        event->app
            ? json_sprintf(
                  "The backup of %s passed its restore test: the app answered after %u s on %s.",
                  name, event->boot_s, node)
            : json_sprintf("The backup of %s passed its restore test on %s: up in %u s, %s.", name,
                           node, event->boot_s, seen[event->sign]);
    if (verdict == NULL)
        return NULL;

    json_t *message =
        json_sprintf("%s Verified %" PRIu64 " of %" PRIu64 " MiB.", json_string_value(verdict),
                     event->verified_bytes >> 20, event->data_bytes >> 20);
    return json_pack("{s:o, s:s, s:I, s:s, s:I, s:I}", "message", message, "backup", test->snapshot,
                     "boot_s", (json_int_t)event->boot_s, "sign", report_sign_word(event),
                     "verified_bytes", (json_int_t)event->verified_bytes, "data_bytes",
                     (json_int_t)event->data_bytes);
}

/* Stores the verdict and the position of the verification, by repeating the step `fetch`. */
static void save_verification(struct test *test)
{
    const struct report_event *event = &test->event;
    json_t *state = json_deep_copy(node_task_state(test->task));

    (void)ppn_json_put(state, "verification",
                       json_pack("{s:s, s:I, s:b, s:i, s:I, s:I}", "backup", test->snapshot,
                                 "boot_s", (json_int_t)event->boot_s, "app", event->app, "sign",
                                 (int)event->sign, "data_bytes", (json_int_t)event->data_bytes,
                                 "done_bytes", (json_int_t)test->verification.done_bytes));
    node_task_step(test->task, &(struct node_task_step){FETCH, "Verifying all its data", state});
}

static const json_t *saved_verification(const struct test *test)
{
    return json_object_get(node_task_state(test->task), "verification");
}

static bool load_verification(struct test *test)
{
    const json_t *saved = saved_verification(test);
    struct report_event *event = &test->event;
    uint64_t sign = ppn_json_count(saved, "sign");
    bool app = json_is_true(json_object_get(saved, "app"));
    if (!restic_id_valid(ppn_json_text(saved, "backup")) || sign > VM_BOOT_VERDICT_CLOUD_INIT ||
        app != (sign == VM_BOOT_VERDICT_NONE))
        return false;

    (void)ppn_text_copy(test->snapshot, sizeof(test->snapshot), ppn_json_text(saved, "backup"));
    (void)ppn_text_copy(test->repo.location.text, sizeof(test->repo.location.text),
                        node_task_state_text(test->task, "place"));
    test->booted = true;

    restic_repository_key(test->repo.location.text, event->repo);
    memcpy(event->snapshot, test->snapshot, REPORT_SNAPSHOT_TEXT - 1);
    event->kind = REPORT_TEST_PASSED;
    event->app = app;
    event->sign = (enum vm_boot_verdict_sign)sign;
    event->boot_s = (uint32_t)ppn_json_count(saved, "boot_s");
    event->data_bytes = ppn_json_count(saved, "data_bytes");
    return true;
}

static void go_to_verification(struct test *test)
{
    discard_guest(test);
    test->booted = true;
    test->removing = false;
    save_verification(test);
}

static void on_removed(void *context, const struct ppn_failure *)
{
    struct test *test = context;
    bool passed = test->failure.code == PPN_OK;
    if (passed && test->event.verified_bytes < test->event.data_bytes &&
        !node_task_cancelling(test->task) &&
        json_is_true(json_object_get(node_task_state(test->task), "full"))) {
        go_to_verification(test);
        return;
    }

    json_t *result = passed ? result_of(test) : NULL;
    test->tests->ended(test->tests->context, &test->event);
    node_task_end(test->task, passed ? NULL : &test->failure, result);
}

/* QEMU's control group can be removed only when QEMU has ended. */
static void remove_guest(struct test *test)
{
    stop_work(test);
    test->removing = true;
    if (test->arrival != NULL && vm_arrival_has_guest(test->arrival))
        vm_arrival_hang_up(test->arrival, on_removed, test);
    else
        on_removed(test, NULL);
}

static void fail_verdict(struct test *test, const char *what, const char *cause)
{
    test->event.kind = REPORT_TEST_FAILED;
    report_note(test->event.note, "the backup %s: %s", what, cause);
    (void)ppn_fail(&test->failure, PPN_ERROR_CORRUPT, "the backup %.8s of %s %s: %s",
                   test->snapshot, node_task_subject(test->task), what, cause);
    remove_guest(test);
}

static void fail(void *work, const struct ppn_failure *cause)
{
    struct test *test = work;
    if (cause->code == PPN_ERROR_CORRUPT) {
        fail_verdict(test, "is damaged", cause->text);
        return;
    }
    test->event.kind = REPORT_TEST_INCONCLUSIVE;
    report_note(test->event.note, "the test could not run: %s", cause->text);
    test->event.advice = ppn_advice_pack(cause->advice);
    if (cause->code == PPN_ERROR_CANCELLED || cause->code == PPN_ERROR_BUSY ||
        cause->code == PPN_ERROR_NOT_FOUND)
        test->event.repo[0] = '\0';
    (void)ppn_fail_with(&test->failure, cause->code, cause->advice,
                        "the backup of %s was not tested: %s", node_task_subject(test->task),
                        cause->text);
    remove_guest(test);
}

/* ---- boot ---- */

static void on_verdict(void *context, const struct vm_boot_verdict *verdict,
                       const struct ppn_failure *failure)
{
    struct test *test = context;
    if (test->disconnected.code == PPN_ERROR_CORRUPT) {
        fail(test, &test->disconnected);
    } else if (failure != NULL && failure->code == PPN_ERROR_NO_SPACE) {
        fail(test, PPN_ADVISED(PPN_ERROR_NO_SPACE, ppn_space_advice(test->flows->pool->name),
                               "the machine's disk is full; see {next}"));
    } else if (failure != NULL) {
        fail(test, failure);
    } else if (verdict->failure != NULL) {
        fail_verdict(test, verdict->app ? "does not work" : "does not boot", verdict->failure);
    } else {
        test->event.kind = REPORT_TEST_PASSED;
        test->event.app = verdict->sign == VM_BOOT_VERDICT_APP;
        test->event.sign = test->event.app ? VM_BOOT_VERDICT_NONE : verdict->sign;
        test->event.boot_s = verdict->boot_s;
        remove_guest(test);
    }
}

static void on_served(void *context, uint64_t done_bytes, [[maybe_unused]] uint64_t total_bytes)
{
    struct report_event *event = &((struct test *)context)->event;

    if (done_bytes > event->verified_bytes)
        event->verified_bytes = done_bytes;
}

static void fail_disconnected(void *work)
{
    struct test *test = work;
    if (test->trial != NULL)
        fail(test, &test->disconnected);
}

/* The connection stays open, so the guest sees no I/O error that could count against the backup. */
static void on_serving_ended(void *context, const struct node_restic_result *,
                             const struct ppn_failure *failure)
{
    struct test *test = context;

    test->job = NULL;
    test->disconnected =
        failure != NULL ? *failure : PPN_FAILURE(PPN_ERROR_CLOSED, "QEMU closed the disk");
    node_task_after(test->task, ppn_seconds(VERDICT_GRACE_S), fail_disconnected);
}

static bool waits_for_backup(void *context)
{
    const struct test *test = context;
    return test->job == NULL || node_restic_is_waiting(test->job);
}

static enum ppn_error serve(struct test *test, struct ppn_failure *failure)
{
    int pair[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) != 0)
        return os_fail(failure, "the backup cannot be attached");
    test->server_fd = pair[0];
    test->client_fd = pair[1];

    struct node_restic_request request = {&test->repo, test, on_serving_ended, on_served,
                                          test->server_fd};
    test->job = node_restic_serve_boot(node_backups_restics(test->tests->backups), &request,
                                       test->snapshot, node_task_state_text(test->task, "vm"));
    return test->job != NULL ? PPN_OK : ppn_fail(failure, no_memory.code, "%s", no_memory.text);
}

static void on_taken(void *context, const struct ppn_failure *failure)
{
    struct test *test = context;
    struct ppn_failure cause;
    if (failure != NULL || serve(test, &cause) != PPN_OK) {
        fail(test, failure != NULL ? failure : &cause);
        return;
    }

    struct vm_test_boot_config config = {.reports = test->reports,
                                         .nbd_fd = test->client_fd,
                                         .waits_for_disk = waits_for_backup,
                                         .done = on_verdict,
                                         .context = test};
    if (vm_test_boot_begin(test->arrival, &config, &test->trial, &cause) != PPN_OK)
        fail(test, &cause);
}

static void boot(void *work)
{
    struct test *test = work;
    vm_arrival_take(test->arrival, 0, on_taken, test);
}

/* ---- fetch ---- */

static void on_progress(void *context, uint64_t done_bytes, uint64_t total_bytes)
{
    node_task_progress(((struct test *)context)->task, done_bytes, total_bytes);
}

static void on_fetched(void *context, const struct node_restic_result *result,
                       const struct ppn_failure *failure)
{
    struct test *test = context;
    test->job = NULL;
    if (failure != NULL) {
        fail(test, failure);
        return;
    }

    test->event.data_bytes = ppn_json_count(json_object_get(result->answer, "manifest"), "pieces")
                             << 20;
    test->event.verified_bytes = ppn_json_count(result->answer, "verified_bytes");
    node_task_go(test->task, BOOT);
}

static void continue_verification(void *work);

static void save_progress(void *work)
{
    struct test *test = work;
    if (test->verification.done_bytes <= ppn_json_count(saved_verification(test), "done_bytes")) {
        continue_verification(test);
        return;
    }

    test->saves++;
    save_verification(test);
}

static void continue_verification(void *work)
{
    struct test *test = work;

    if (!test->verified) {
        node_task_after(test->task,
                        ppn_doubled(ppn_seconds(2), test->saves, ppn_seconds(SAVE_MAX_S)),
                        save_progress);
    } else if (test->outcome.code != PPN_OK) {
        fail(test, &test->outcome);
    } else {
        test->event.verified_bytes = test->event.data_bytes;
        on_removed(test, NULL);
    }
}

/* A task cannot end while its step is being stored. In that case, the step picks up the outcome
 * when it runs. */
static void on_verified(void *context, const struct ppn_failure *failure)
{
    struct test *test = context;

    test->verified = true;
    if (failure != NULL)
        test->outcome = *failure;
    if (!node_task_storing(test->task))
        continue_verification(test);
}

static void verify(struct test *test)
{
    if (!test->verification.active && !test->verified) {
        test->verification = (struct node_restore_fetch){
            .backups = test->tests->backups,
            .destination = test->repo.location.text,
            .backup = test->snapshot,
            .verify_only = true,
            .done_bytes = ppn_json_count(saved_verification(test), "done_bytes"),
            .total_bytes = test->event.data_bytes,
            .task = test->task,
            .context = test,
            .done = on_verified};
        node_restore_fetch_begin(&test->verification);
    }
    continue_verification(test);
}

static void fetch(void *work)
{
    struct test *test = work;
    if (test->booted) {
        verify(test);
        return;
    }

    struct node_restic_request request = {&test->repo, test, on_fetched, on_progress, 0};
    test->job = node_restic_fetch_overlay(node_backups_restics(test->tests->backups), &request,
                                          test->snapshot, vm_arrival_directory(test->arrival));
    if (test->job == NULL)
        fail(test, &no_memory);
}

/* ---- finding the backup ---- */

static enum ppn_error make_arrival(struct test *test, const struct vm_manifest *manifest,
                                   struct ppn_failure *failure)
{
    static struct node_clone_order order;
    static struct ppn_vm_spec spec;
    const struct node_flows *flows = test->flows;
    struct ppn_demand *demand = &order.manifest.config.demand;
    struct node_vm vm;
    if (node_vm_by_id(flows->directory, &test->event.vm, &vm) != PPN_OK)
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND, "the VM no longer exists");
    if (vm.info.config.demand.encrypted && !manifest->config.demand.encrypted)
        return ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT(BACKUP, vm.info.config.name),
                             "it is from before the VM was encrypted, and would be stored "
                             "unencrypted on this machine; make a new one with {next}");
    if ((vm.info.config.demand.sealed || ppn_config_sealed(&manifest->config)) &&
        memcmp(vm.info.config.lock.key_id, manifest->config.lock.key_id, PPN_KEY_ID_SIZE) != 0)
        return ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT(BACKUP, vm.info.config.name),
                             "its key differs from the sealed VM's, so it is older than that key "
                             "or someone has replaced it; make a new one with {next}");
    order = (struct node_clone_order){.manifest = *manifest,
                                      .assignment.owner = flows->pool->identity.id};
    (void)ppn_text_copy(order.repo, sizeof(order.repo), test->repo.location.text);
    unbind(&order.manifest.config);
    /* The VM's current isolation rule counts, not the one stored in the backup. */
    demand->allow_emulation = vm.info.config.demand.allow_emulation;
    demand->kvm_required = vm.info.config.demand.kvm_required;
    demand->isolation_min = vm.info.config.demand.isolation_min;
    test->reports = vm.info.status.ready && !manifest->no_cloud_init;
    spec = (struct ppn_vm_spec){.id = *node_task_id(test->task), .config = order.manifest.config};
    demand->disk_bytes = vm_test_boot_space(ppn_disks_total_bytes(demand));
    memset(demand->data_disks, 0, sizeof(demand->data_disks));
    enum ppn_error error = node_clone_fit(flows, &spec.id, &order, failure);
    struct vm_prepare prepare = {.spec = &spec,
                                 .kvm = order.isolation != PPN_ISOLATION_TCG,
                                 .isolation = order.isolation,
                                 .created_unix_ms = os_clock_wall().unix_ms};
    if (error == PPN_OK)
        error = vm_arrival_create(flows->host, &prepare, &test->arrival, failure);
    if (error == PPN_OK)
        vm_test_boot_reserve(test->arrival);
    return error;
}

static void arrive(void *context)
{
    struct test *test = context;
    struct ppn_failure cause;
    enum ppn_error error = node_clone_key_need(test->flows, &test->manifest.config, false, &cause);
    if (error == PPN_ERROR_BUSY)
        node_task_after(test->task, ppn_ms(KEY_POLL_MS), arrive);
    else if (error != PPN_OK || make_arrival(test, &test->manifest, &cause) != PPN_OK)
        fail(test, &cause);
    else
        node_task_go(test->task, FETCH);
}

static void on_described(void *context, const struct node_restic_result *result,
                         const struct ppn_failure *failure)
{
    struct test *test = context;
    test->job = NULL;
    if (failure != NULL) {
        fail(test, failure);
        return;
    }
    test->manifest = *result->manifest;
    arrive(test);
}

static void on_listed(void *context, const struct node_restic_result *result,
                      const struct ppn_failure *failure)
{
    struct test *test = context;
    struct node_restic_request request = {&test->repo, test, on_described, NULL, 0};
    const struct restic_snapshot *newest = NULL;
    test->job = NULL;
    for (size_t i = 0; failure == NULL && i < result->count; i++) {
        const struct restic_snapshot *snapshot = &result->snapshots[i];
        if (snapshot->complete && ppn_request_id_equal(&snapshot->vm, &test->event.vm) &&
            ppn_hash_equal(&snapshot->pool, &test->flows->pool->network) &&
            (newest == NULL || snapshot->sequence >= newest->sequence))
            newest = snapshot;
    }
    if (newest == NULL) {
        fail(test,
             failure != NULL
                 ? failure
                 : PPN_ADVISED(PPN_ERROR_NO_CANDIDATE,
                               PPN_NEXT(BACKUP, node_task_subject(test->task)),
                               "the destination has no backup of this VM; make one with {next}"));
        return;
    }
    memcpy(test->snapshot, newest->id, sizeof(test->snapshot));
    memcpy(test->event.snapshot, newest->id, REPORT_SNAPSHOT_TEXT - 1);
    node_backup_pin(test->tests->backups, &test->pin, test->snapshot);
    test->job =
        node_restic_describe(node_backups_restics(test->tests->backups), &request, test->snapshot);
    if (test->job == NULL)
        fail(test, &no_memory);
}

static void find_backup(void *work)
{
    struct test *test = work;
    const char *repo = node_task_state_text(test->task, "place");
    struct node_restic_request request = {&test->repo, test, on_listed, NULL, 0};
    struct ppn_failure failure = no_memory;
    restic_repository_key(repo, test->event.repo);
    if (node_repository_find(test->tests->backups, repo, &test->repo, &failure) == PPN_OK)
        test->job = node_restic_list(node_backups_restics(test->tests->backups), &request);
    if (test->job == NULL)
        fail(test, &failure);
}

/* ---- the task ---- */

static const struct node_step_row steps[STEPS] = {
    [FIND_BACKUP] = {"look", "Looking for the newest backup", .run = find_backup},
    [FETCH] = {"fetch", "Opening the backup", .run = fetch},
    [BOOT] = {"boot", "Booting it without a network", .run = boot},
};

static bool open_test(void *work, struct node_task *task, void *tests)
{
    struct test *test = work;
    test->tests = tests;
    test->flows = node_backups_flows(test->tests->backups);
    test->task = task;
    test->server_fd = test->client_fd = -1;
    (void)!ppn_request_id_parse(node_task_state_text(task, "vm"), &test->event.vm);
    if (!node_task_resumed(task))
        return true;

    test->arrival = vm_arrival_find(test->flows->host, node_task_id(task));
    if (load_verification(test))
        return true;

    /* The boot is not repeated, because it may be what brought the machine down. */
    node_backup_publish_pins(test->tests->backups);
    fail(test, &PPN_FAILURE(PPN_ERROR_BUSY, "ppn-node was restarted; try again"));
    return false;
}

/* A verification continues even if its position cannot be stored. */
static void on_store_failed(void *work, const struct ppn_failure *failure)
{
    struct test *test = work;

    if (test->booted && failure->code != PPN_ERROR_CANCELLED)
        verify(test);
    else
        fail(test, failure);
}

static void cancel_test(void *work)
{
    struct test *test = work;
    if (!test->removing)
        fail(test, &PPN_FAILURE(PPN_ERROR_CANCELLED, "the restore test was cancelled"));
}

static const struct node_task_kind kind = {.name = NODE_RESTORE_TEST_KIND,
                                           .version = 1,
                                           .steps = steps,
                                           .step_count = STEPS,
                                           .work_size = sizeof(struct test),
                                           .open_work = open_test,
                                           .on_failure = on_store_failed,
                                           .on_cancel = cancel_test,
                                           .close_work = close_test};

void node_restore_tests_register(struct node_restore_tests *tests)
{
    node_tasks_register(node_backups_flows(tests->backups)->tasks, &kind, tests);
}

void node_restore_test_describe(const struct ppn_vm_info *vm, const struct restic_repository *repo,
                                bool full, struct node_task_request *request)
{
    char id[PPN_UUID_TEXT];
    ppn_request_id_text(&vm->id, id);
    request->kind = &kind;
    request->subject = vm->config.name;
    request->step = (struct node_task_step){.row = FIND_BACKUP,
                                            .state = json_pack("{s:s, s:s, s:b}", "vm", id, "place",
                                                               repo->location.text, "full", full)};
}

/* ---- choosing the machine ---- */

static bool runs(const struct node_pool *pool, const struct ppn_node_id *id)
{
    struct gossip_member member;
    return ppn_node_id_equal(id, &pool->identity.id) ||
           (node_gossip_member(pool, id, &member) == PPN_OK && member.state == GOSSIP_ALIVE);
}

static bool gets_key(const struct node_flows *flows, const struct ppn_node_id *id,
                     const struct node_vm *vm)
{
    static struct keys_view view;
    if (!vm->info.config.demand.encrypted ||
        (ppn_node_id_equal(id, &vm->node) && !vm->info.status.locked))
        return true;
    node_keys_view(node_keys_for(flows->keys, &vm->info.config.lock), &view);
    int index = keys_view_find(&view, id);
    bool gets = index >= 0 && view.members[index].self && view.phrase_s > 0;
    for (uint32_t i = 0; index >= 0 && i < view.member_count; i++)
        gets |=
            (view.members[index].helped >> i & 1) != 0 && runs(flows->pool, &view.members[i].id);
    return gets;
}

static struct backup_machine evaluate_tester(const struct node_flows *flows,
                                             const struct placement_node *node,
                                             const struct placement_request *request,
                                             const struct node_vm *vm, struct ppn_failure *reasons,
                                             const char **remedy)
{
    struct placement_verdict verdict;
    struct ppn_failure why;
    bool fits = placement_fit(node, request, &verdict) == PLACEMENT_FITS;
    if (!fits)
        placement_refuse(node, request, &verdict, &why);
    else
        (void)ppn_fail_with(&why, PPN_ERROR_REFUSED, PPN_NEXT(SHOW_ENCRYPTION),
                            "no member would release the key to it; see {next}");
    if (**remedy == '\0')
        *remedy = placement_way_out(&verdict);
    if (!fits || !gets_key(flows, &node->id, vm)) {
        struct ppn_failure before = *reasons;
        bool first = before.text[0] == '\0';
        (void)ppn_fail(reasons, PPN_ERROR_NO_CANDIDATE, "%s%s%s cannot boot it: %s", before.text,
                       first ? "" : "; ", node->name, why.text);
        reasons->advice = first ? why.advice : before.advice;
        return (struct backup_machine){0};
    }
    return (struct backup_machine){.id = node->id,
                                   .alive = true,
                                   .fits = true,
                                   .kvm = !verdict.emulated,
                                   .on_battery = node->load->power == PPN_POWER_BATTERY,
                                   .runs_vm = ppn_node_id_equal(&node->id, &vm->node),
                                   .load_per_mille = node->load->load_per_mille};
}

enum ppn_error node_restore_test_choose(const struct node_backups *backups,
                                        const struct restic_repository *repo,
                                        const struct node_vm *vm, enum backup_urgency urgency,
                                        struct ppn_node_id *tester, struct ppn_failure *failure)
{
    const struct node_flows *flows = node_backups_flows(backups);
    struct ppn_vm_config config = vm->info.config;
    struct placement_request request = {.demand = &config.demand,
                                        .asker_rights = node_rights(flows->pool)};
    size_t count = 0;
    struct placement_node *nodes =
        node_placement_view(flows->pool, flows->peers, flows->keys, &count);
    struct backup_machine *machines = nodes != NULL ? calloc(count + 1, sizeof(*machines)) : NULL;
    struct ppn_failure reasons = {0};
    const char *remedy = "";
    unbind(&config);
    memset(config.demand.data_disks, 0, sizeof(config.demand.data_disks));
    config.demand.disk_bytes = vm_test_boot_space(ppn_disks_total_bytes(&vm->info.config.demand));
    (void)ppn_fail(failure, PPN_ERROR_NO_CANDIDATE,
                   "no machine that can read the destination is available");
    for (size_t i = 0; machines != NULL && i < count; i++) {
        if (node_repository_check_reader(flows->pool, repo, &nodes[i].id, NULL) != PPN_OK)
            continue;
        machines[i] = evaluate_tester(flows, &nodes[i], &request, vm, &reasons, &remedy);
        machines[i].has_repo =
            node_repository_check_runner(flows->pool, repo, &nodes[i].id, NULL) == PPN_OK;
    }
    if (reasons.text[0] != '\0')
        (void)ppn_fail_with(failure, PPN_ERROR_NO_CANDIDATE, reasons.advice, "%.*s%s",
                            (int)(PPN_FAILURE_TEXT_MAX - 1 - strlen(remedy)), reasons.text, remedy);
    size_t best = machines != NULL ? backup_choose_tester(machines, count, urgency) : count;
    if (best < count)
        *tester = machines[best].id;
    free(machines);
    free(nodes);
    return best < count ? PPN_OK : PPN_ERROR_NO_CANDIDATE;
}
