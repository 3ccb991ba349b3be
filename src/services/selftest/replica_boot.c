// SPDX-License-Identifier: ISC
/* POST /v1/selftest/replica-boots. The task checks the replica of a test VM as a failover would, copies
 * its disk into an arrival, and boots that without a network. The arrival is then discarded, so neither
 * the replica nor the VM's ownership changes. */

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/sendfile.h>

#include "lib/base/json.h"
#include "lib/model/selftest_id.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_file.h"
#include "node/api/action.h"
#include "services/clone/clone_key.h"
#include "services/clone/clone_order.h"
#include "services/replica/replicas.h"
#include "services/selftest/core/guest_protocol.h"
#include "vm/arrival/vm_test_boot.h"
#include "vm/qemu/vm_launch.h"
#include "vm/replica/vm_replica.h"

enum { KEY_POLL_MS = 100, COPY_BLOCK = 1024 * 1024 };

/* The copying runs in a worker thread, and may outlive the task. */
struct copy {
    struct boot *boot;
    int from, to;
    struct ppn_failure failure;
};

struct boot {
    const struct node_flows *flows;
    struct node_task *task;
    struct vm_arrival *arrival;
    struct vm_test_boot *guest;
    struct copy *copy;
    struct node_clone_order order;
    struct ppn_request_id vm;
    struct ppn_failure failure;
    bool reserved, ending;
};

static const struct ppn_failure replica_gone = {.code = PPN_ERROR_NOT_FOUND,
                                                .text = "the replica is gone"};

static struct vm_replica *replica_of(const struct boot *boot)
{
    return vm_replica_find(node_replicas_store(boot->flows->replicas), &boot->vm);
}

/* ---- the end ---- */

static void release_replica(struct boot *boot)
{
    vm_replicas_detach(node_replicas_store(boot->flows->replicas), boot);
    if (boot->reserved)
        node_replicas_release(boot->flows->replicas, &boot->vm);
    boot->reserved = false;
}

static void stop_work(struct boot *boot)
{
    release_replica(boot);
    vm_test_boot_close(boot->guest);
    boot->guest = NULL;
    if (boot->copy != NULL)
        boot->copy->boot = NULL;
    boot->copy = NULL;
}

static void close_boot(void *work)
{
    struct boot *boot = work;

    stop_work(boot);
    vm_arrival_discard(boot->arrival);
    vm_launch_clean(node_task_id(boot->task));
}

static void on_guest_gone(void *context, const struct ppn_failure *)
{
    struct boot *boot = context;

    node_task_end(boot->task, boot->failure.code != PPN_OK ? &boot->failure : NULL, NULL);
}

/* QEMU's control group can be removed only when QEMU has ended. */
static void end(void *work, const struct ppn_failure *failure)
{
    struct boot *boot = work;
    if (failure != NULL)
        (void)ppn_fail_with(&boot->failure, failure->code, failure->advice,
                            "the clone of the replica did not boot: %s", failure->text);

    stop_work(boot);
    boot->ending = true;
    if (boot->arrival != NULL && vm_arrival_has_guest(boot->arrival))
        vm_arrival_hang_up(boot->arrival, on_guest_gone, boot);
    else
        on_guest_gone(boot, NULL);
}

/* ---- the boot ---- */

static bool shows_stamp(const struct boot *boot)
{
    static uint8_t console[VM_BOOT_CONSOLE_BYTES];
    char stamp[sizeof("0123ABCD\n")];
    size_t size = vm_test_boot_console(boot->guest, console);

    (void)snprintf(stamp, sizeof(stamp), "%08" PRIX32 "\n",
                   (uint32_t)ppn_json_count(node_task_state(boot->task), "stamp"));
    return memmem(console, size, stamp, strlen(stamp)) != NULL;
}

static void on_verdict(void *context, const struct vm_boot_verdict *verdict,
                       const struct ppn_failure *failure)
{
    struct boot *boot = context;
    struct ppn_failure cause;

    if (failure == NULL && (verdict->failure != NULL || !shows_stamp(boot))) {
        (void)ppn_fail(&cause, PPN_ERROR_CORRUPT, "%s",
                       verdict->failure != NULL ? verdict->failure
                                                : "it does not have the latest data");
        failure = &cause;
    }
    end(boot, failure);
}

static bool never_waits(void *)
{
    return false;
}

static void on_taken(void *context, const struct ppn_failure *failure)
{
    struct boot *boot = context;
    const struct vm_test_boot_config config = {
        .nbd_fd = -1, .waits_for_disk = never_waits, .done = on_verdict, .context = boot};
    struct ppn_failure cause;

    if (failure != NULL ||
        vm_test_boot_begin(boot->arrival, &config, &boot->guest, &cause) != PPN_OK)
        end(boot, failure != NULL ? failure : &cause);
}

/* ---- the copy ---- */

static void copy_disk(void *context)
{
    struct copy *copy = context;
    ssize_t size;

    while ((size = sendfile(copy->to, copy->from, NULL, COPY_BLOCK)) > 0)
        continue;
    if (size < 0)
        (void)os_fail(&copy->failure, "its disk cannot be copied");
}

static void on_copied(void *context, bool cancelled)
{
    struct copy *copy = context;
    struct boot *boot = copy->boot;
    struct ppn_failure failure =
        cancelled ? PPN_FAILURE(PPN_ERROR_BUSY, "the machine is too busy") : copy->failure;

    os_close(&copy->from);
    os_close(&copy->to);
    free(copy);
    if (boot == NULL)
        return;

    boot->copy = NULL;
    release_replica(boot);
    if (failure.code != PPN_OK)
        end(boot, &failure);
    else
        vm_arrival_take(boot->arrival, 0, on_taken, boot);
}

static void begin_copy(struct boot *boot, const struct vm_replica *replica)
{
    char from[VM_PATH_MAX + 1], to[VM_PATH_MAX + 1];
    struct copy *copy = boot->copy = calloc(1, sizeof(*copy));
    if (copy == NULL) {
        end(boot, &PPN_FAILURE(PPN_ERROR_NO_MEMORY, "out of memory"));
        return;
    }

    vm_replica_path(replica, VM_REPLICA_DATA, from);
    vm_arrival_path(boot->arrival, 0, to);
    copy->boot = boot;
    copy->from = open(from, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    copy->to = copy->from >= 0 ? open(to, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600) : -1;
    if (copy->to < 0) {
        (void)os_fail(&copy->failure, "its disk cannot be copied");
        on_copied(copy, false);
    } else if (os_worker_submit(boot->flows->pool->worker, copy_disk, on_copied, copy) != PPN_OK) {
        on_copied(copy, true);
    }
}

static enum ppn_error create_arrival(struct boot *boot, struct ppn_failure *failure)
{
    static struct ppn_vm_spec spec;
    struct node_clone_order *order = &boot->order;
    spec = (struct ppn_vm_spec){.id = *node_task_id(boot->task), .config = order->manifest.config};
    if (node_clone_fit(boot->flows, &spec.id, order, failure) != PPN_OK)
        return failure->code;

    struct vm_prepare prepare = {.spec = &spec,
                                 .kvm = order->isolation != PPN_ISOLATION_TCG,
                                 .isolation = order->isolation,
                                 .created_unix_ms = os_clock_wall().unix_ms};
    if (vm_arrival_create(boot->flows->host, &prepare, &boot->arrival, failure) != PPN_OK)
        return failure->code;

    vm_test_boot_reserve(boot->arrival);
    return PPN_OK;
}

static void arrive(void *work)
{
    struct boot *boot = work;
    const struct vm_replica *replica = replica_of(boot);
    struct ppn_failure failure = replica_gone;
    enum ppn_error error =
        node_clone_key_need(boot->flows, &boot->order.manifest.config, false, &failure);

    if (error == PPN_ERROR_BUSY)
        node_task_after(boot->task, ppn_ms(KEY_POLL_MS), arrive);
    else if (error != PPN_OK || replica == NULL || create_arrival(boot, &failure) != PPN_OK)
        end(boot, &failure);
    else
        begin_copy(boot, replica);
}

static void on_checked(void *context, const struct ppn_failure *failure)
{
    struct boot *boot = context;
    struct ppn_vm_config *config = &boot->order.manifest.config;
    struct node_replica replica;
    if (failure != NULL || !node_replicas_find(boot->flows->replicas, &boot->vm, &replica) ||
        replica.record == NULL) {
        end(boot, failure != NULL ? failure : &replica_gone);
        return;
    }

    *config = replica.record->config;
    config->no_network = true;
    config->protection = (struct ppn_protection){0};
    memset(config->demand.node, 0, sizeof(config->demand.node));
    boot->order.assignment.owner = *node_task_asker(boot->task);
    arrive(boot);
}

static void on_acquired(void *context)
{
    struct boot *boot = context;
    struct vm_replica *replica = replica_of(boot);

    if (replica != NULL)
        vm_replica_check(replica, on_checked, boot);
    else
        end(boot, &replica_gone);
}

static void acquire_replica(void *work)
{
    struct boot *boot = work;
    struct ppn_failure failure;

    boot->reserved = node_replicas_reserve(boot->flows->replicas, &boot->vm, on_acquired, boot,
                                           &failure) == PPN_OK;
    if (!boot->reserved)
        end(boot, &failure);
}

/* ---- the task and its route ---- */

static bool open_boot(void *work, struct node_task *task, void *flows)
{
    struct boot *boot = work;
    boot->flows = flows;
    boot->task = task;
    (void)!ppn_request_id_parse(node_task_state_text(task, "vm"), &boot->vm);
    if (!node_task_resumed(task))
        return true;

    boot->arrival = vm_arrival_find(boot->flows->host, node_task_id(task));
    end(boot, &PPN_FAILURE(PPN_ERROR_BUSY, "ppn-node was restarted"));
    return false;
}

static void cancel_boot(void *work)
{
    const struct boot *boot = work;

    if (!boot->ending)
        end(work, &PPN_FAILURE(PPN_ERROR_CANCELLED, "it was cancelled"));
}

static const struct node_step_row steps[] = {
    {"boot", "Booting a clone of the replica", .run = acquire_replica}};

static const struct node_task_kind kind = {.name = "replica-boot",
                                           .version = 1,
                                           .steps = steps,
                                           .step_count = 1,
                                           .work_size = sizeof(struct boot),
                                           .open_work = open_boot,
                                           .on_cancel = cancel_boot,
                                           .close_work = close_boot};

struct arguments {
    char vm[PPN_UUID_TEXT];
    uint32_t stamp;
};

static const struct api_field fields[] = {
    {API_TEXT(struct arguments, vm, "vm"), .required = true},
    {API_NUMBER(struct arguments, stamp, "stamp", SELFTEST_NUMBER_MASK), .required = true},
    API_FIELDS_END};

static void start(const struct node_call *call)
{
    const struct arguments *arguments = call->arguments;
    struct ppn_request_id vm;
    struct node_replica replica;
    if (!node_call_is_for_here(call))
        return;

    if (ppn_request_id_parse(arguments->vm, &vm) != PPN_OK || !ppn_is_selftest_id(&vm) ||
        !ppn_is_selftest_id(&call->task)) {
        api_reply_error(call->request, PPN_ERROR_REFUSED,
                        "this route is only for a self-test's VMs");
    } else if (!node_replicas_find(call->flows->replicas, &vm, &replica)) {
        api_reply_failure(call->request, &replica_gone);
    } else {
        json_t *state =
            json_pack("{s:s, s:i}", "vm", arguments->vm, "stamp", (int)arguments->stamp);
        node_serve_begin_task(call->flows, call->request,
                              &(struct node_task_request){.id = call->task,
                                                          .kind = &kind,
                                                          .subject = replica.name,
                                                          .asker = call->asker,
                                                          .step.state = state});
    }
}

const struct node_action node_action_selftest_replica_boot = {.task = true,
                                                              .no_vm = true,
                                                              .kind = &kind,
                                                              .arguments_size =
                                                                  sizeof(struct arguments),
                                                              .fields = fields,
                                                              .run = start};
