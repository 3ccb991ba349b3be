// SPDX-License-Identifier: ISC
#include "vm/host/vm_host.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/log.h"
#include "lib/base/name.h"
#include "lib/base/step.h"
#include "lib/model/vm_fields.h"
#include "lib/host/cpu_type.h"
#include "lib/os/os_btrfs.h"
#include "lib/os/os_file.h"
#include "lib/os/os_process.h"
#include "vm/guest/vm_legacy.h"
#include "vm/host/running/vm_balloons.h"
#include "vm/host/damage/vm_check.h"
#include "vm/host/instance/vm_instance.h"
#include "vm/host/instance/vm_seed_job.h"
#include "vm/host/space/vm_thin.h"
#include "vm/host/state/vm_trash_link.h"
#include "vm/host/state/vm_keys.h"
#include "vm/qemu/vm_cgroup.h"
#include "vm/qemu/vm_log.h"

/* The network's rules were loaded or have failed, or QEMU has told its version. */
static void resume_launches(void *context)
{
    struct vm_host *host = context;
    for (uint32_t i = 0; i < host->instance_count; i++) {
        host->instances[i]->wants_tap = false;
        vm_instance_continue(host->instances[i]);
    }
}

static bool lives(const struct vm_instance *instance)
{
    return instance->vm.process == VM_PROCESS_ALIVE;
}

static enum ppn_error set_paths(struct vm_host *host, const struct vm_host_config *config,
                                struct ppn_failure *failure)
{
    int length = snprintf(host->root, sizeof(host->root), "%s/vms", config->state_dir);
    /* A VM's id and the names beneath must fit too. */
    if (length < 0 || (size_t)length + PPN_UUID_TEXT + 16 > sizeof(host->root))
        return ppn_fail(failure, PPN_ERROR_TOO_BIG, "the path of the state directory is too long");
    if (!ppn_text_copy(host->program, sizeof(host->program),
                       config->qemu_path ? config->qemu_path : "qemu-system-x86_64"))
        return ppn_fail(failure, PPN_ERROR_TOO_BIG, "the path of QEMU is too long");
    enum ppn_error error = os_directory_make(host->root, 0700, failure);
    os_btrfs_disable_cow(host->root);
    return error;
}

static void set_cpu(struct vm_host *host, const char *cpu)
{
    if (!ppn_text_copy(host->cpu, sizeof(host->cpu), cpu ? cpu : ""))
        host->cpu[0] = 0;
}

enum ppn_error vm_host_open(const struct vm_host_config *config, struct vm_host **out,
                            struct ppn_failure *failure)
{
    struct vm_host *host = calloc(1, sizeof(*host));
    if (!host)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    host->loop = config->loop;
    host->worker = config->worker;
    host->hooks = *config->hooks;
    host->context = config->context;
    host->resume_launches = resume_launches;
    host->on_step = vm_care_look;
    set_cpu(host, config->cpu);
    struct host_cpu cpu = host_cpu("");
    host->cpu_machine = (struct vm_cpu_machine){.amd = cpu.amd, .windows_11 = cpu.windows_11};
    if (os_process_is_root())
        host->uid_base = config->uid_base ? config->uid_base : VM_UID_BASE;
    enum ppn_error error = set_paths(host, config, failure);
    if (!error)
        error = os_worker_open(host->loop, 1, &host->writer, failure);
    if (!error)
        error = os_worker_open(host->loop, 1, &host->log_reader, failure);
    if (!error)
        error = os_worker_open(host->loop, 1, &host->balloons.limiter, failure);
    if (!error && !vm_keys_open(host, config->runtime_dir, vm_care_keys))
        error = ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    if (!error && config->network)
        error = vm_nic_open(host->loop, resume_launches, host, &host->nic, failure);
    if (error) {
        vm_keys_close(host);
        os_worker_close(host->balloons.limiter);
        os_worker_close(host->log_reader);
        if (host->writer)
            os_worker_close(host->writer);
        free(host);
        return error;
    }
    if (host->uid_base && !vm_cgroup_limits())
        ppn_log(PPN_LOG_WARN, "vm-limits",
                "VMs have no limits on memory, CPU or processes, because this machine does not "
                "offer these controllers in cgroup v2");
    vm_care_open(host);
    *out = host;
    return PPN_OK;
}

void vm_host_close(struct vm_host *host)
{
    if (!host)
        return;
    if (host->close_write_logs)
        host->close_write_logs(host);
    if (host->close_increments)
        host->close_increments(host);
    if (host->close_moves)
        host->close_moves(host);
    os_child_kill(host->version_query);
    os_worker_close(host->log_reader);
    os_worker_close(host->writer); /* waits for the writes in progress */
    os_worker_close(host->balloons.limiter);
    host->closing = true;
    while (host->instance_count > 0)
        vm_instance_drop(host->instances[host->instance_count - 1]);
    for (uint32_t i = host->preparation_count; i-- > 0;)
        vm_preparation_close(host->preparations[i]);
    vm_care_close(host);
    vm_keys_close(host);
    vm_nic_close(host->nic);
    host->nic = NULL;
    if (host->jobs == 0)
        free(host);
}

enum ppn_error vm_host_pairs(struct vm_host *host, const struct vm_pair *pairs, uint32_t count)
{
    return host->nic ? vm_nic_pairs(host->nic, pairs, count) : PPN_OK;
}

void vm_host_set_cpu(struct vm_host *host, const char *cpu, enum ppn_cpu_type best)
{
    host->best_cpu = best;
    set_cpu(host, cpu);
    host->probed = true;
    vm_care_look(host);
}

enum ppn_error vm_host_own(struct vm_host *host, const struct ppn_request_id *id,
                           const struct ppn_vm_ownership *ownership)
{
    struct vm_instance *instance = vm_instance_find(host, id);
    const struct vm_damaged *damaged = vm_damaged_find(host, id);
    if (damaged)
        host->damaged[damaged - host->damaged].ownership = *ownership;
    if (!instance)
        return damaged ? PPN_OK : PPN_ERROR_NOT_FOUND;
    if (instance->preparation)
        return PPN_ERROR_BUSY;
    return vm_instance_step(instance,
                            &(struct vm_event){.kind = VM_EVENT_OWN, .ownership = ownership});
}

const char *vm_host_warning(const struct vm_host *host)
{
    if (host->write_problem[0])
        return host->write_problem;
    if (!host->uid_base)
        return "ppn-node is not running as root: VMs run as its own user and have no network";
    return host->nic ? vm_nic_problem(host->nic) : "";
}

static enum ppn_error ask(struct vm_host *host, const struct ppn_request_id *id,
                          const struct vm_event *event)
{
    struct vm_instance *instance = vm_instance_find(host, id);
    if (!instance && vm_damaged_find(host, id))
        return PPN_ERROR_CONFLICT;
    if (!instance)
        return vm_preparation_find(host, id) ? PPN_ERROR_BUSY : PPN_ERROR_NOT_FOUND;
    if (instance->preparation)
        return PPN_ERROR_BUSY; /* its record is not written yet */
    if (instance->find_tries > 0)
        return PPN_ERROR_BUSY; /* not known yet whether it runs */
    return vm_instance_step(instance, event);
}

enum ppn_error vm_host_check_on(const struct vm_host *host, struct ppn_failure *failure)
{
    if (!vm_host_is_off(host))
        return PPN_OK;
    return ppn_fail_with(failure, PPN_ERROR_REFUSED, PPN_NEXT(RESTART_DAEMON),
                         "\"ppn vms-off\" has stopped this machine's VMs. Unless it is shutting "
                         "down, run this on it: {next}");
}

bool vm_host_room(struct vm_host *host, const struct ppn_request_id *id, struct ppn_failure *why)
{
    const struct vm_instance *instance = vm_instance_find(host, id);
    if (!instance || instance->vm.process != VM_PROCESS_NONE)
        return true;
    return vm_host_check_on(host, why) == PPN_OK && vm_check_mark(host, id, why) == PPN_OK &&
           (host->hooks.room(host->context, &instance->vm.record, why) ||
            vm_balloons_would_help(instance));
}

enum ppn_error vm_host_start(struct vm_host *host, const struct ppn_request_id *id)
{
    struct vm_instance *instance = vm_instance_find(host, id);
    struct ppn_failure why = {0};
    if (host->off)
        return PPN_ERROR_CONFLICT;
    if (instance && !instance->vm.kept_off && vm_balloons_delay_start(instance))
        return vm_host_want(host, id); /* it waits until the guests have shrunk */
    if (!instance || instance->vm.kept_off || vm_instance_has_key(instance, &why))
        return ask(host, id, &(struct vm_event){.kind = VM_EVENT_START});
    enum ppn_error error = vm_host_want(host, id);
    if (!error)
        vm_instance_no_room(instance, &why);
    return error;
}

enum ppn_error vm_host_want(struct vm_host *host, const struct ppn_request_id *id)
{
    return ask(host, id, &(struct vm_event){.kind = VM_EVENT_WANT});
}

enum ppn_error vm_host_stop(struct vm_host *host, const struct ppn_request_id *id,
                            struct ppn_duration timeout)
{
    return ask(host, id, &(struct vm_event){.kind = VM_EVENT_STOP, .stop_timeout = timeout});
}

enum ppn_error vm_host_kill(struct vm_host *host, const struct ppn_request_id *id)
{
    return ask(host, id, &(struct vm_event){.kind = VM_EVENT_KILL});
}

enum ppn_error vm_host_quit(struct vm_host *host, const struct ppn_request_id *id)
{
    return ask(host, id, &(struct vm_event){.kind = VM_EVENT_KILL, .quit = true});
}

bool vm_host_is_dying(const struct vm_host *host, const struct ppn_request_id *id)
{
    const struct vm_instance *instance = vm_instance_find(host, id);
    return instance && instance->vm.killed;
}

static enum ppn_error remove_by(struct vm_host *host, const struct ppn_request_id *id,
                                const struct vm_event *event)
{
    struct vm_preparation *preparation = vm_preparation_find(host, id);
    if (preparation && !preparation->recorded) {
        vm_preparation_cancel(preparation);
        return PPN_OK;
    }
    struct vm_instance *instance = vm_instance_find(host, id);
    if (!instance)
        return vm_damaged_find(host, id) ? PPN_ERROR_CONFLICT : PPN_ERROR_NOT_FOUND;
    if (instance->vm.record.status.state == PPN_VM_TRASHED)
        return PPN_ERROR_NOT_FOUND; /* removed already */
    if (instance->find_tries > 0) {
        instance->removal = *event;
        return PPN_OK;
    }
    if (instance->preparation)
        instance->preparation->cancelled =
            true; /* `removed` follows also if it cannot be recorded */
    return vm_instance_step(instance, event);
}

static enum ppn_error disown(struct vm_host *host, const struct ppn_request_id *id,
                             const struct vm_event *event)
{
    struct vm_instance *instance = vm_instance_find(host, id);
    if (instance && instance->departing && instance->vm.record.transit.sealed)
        return PPN_ERROR_BUSY; /* it cannot run, and its move takes it away */
    /* The removal stores this. The guest of a fenced VM may have been frozen in time. */
    if (instance && instance->process && !instance->fenced && !instance->vm.killed)
        instance->vm.record.unconfirmed_epoch = ppn_vm_epoch(&instance->vm.record.ownership);
    return remove_by(host, id, event);
}

enum ppn_error vm_host_disown(struct vm_host *host, const struct ppn_request_id *id,
                              const char *reason)
{
    return disown(host, id, &(struct vm_event){.kind = VM_EVENT_DISOWN, .text = reason});
}

enum ppn_error vm_host_remove_again(struct vm_host *host, const struct ppn_request_id *id,
                                    const char *reason, uint32_t revision)
{
    static const struct ppn_advice reappeared = {.cause = PPN_CAUSE_REAPPEARED};
    struct vm_event event = {
        .kind = VM_EVENT_DISOWN, .text = reason, .advice = &reappeared, .revision = revision};
    return disown(host, id, &event);
}

enum ppn_error vm_host_remove(struct vm_host *host, const struct ppn_request_id *id)
{
    return remove_by(host, id, &(struct vm_event){.kind = VM_EVENT_REMOVE});
}

enum ppn_error vm_host_untrash(struct vm_host *host, const struct ppn_request_id *id,
                               const char *name)
{
    const struct vm_instance *instance = vm_instance_find(host, id);
    if (vm_expected_find(host, id) || (instance && vm_trash_link_find(instance->directory, NULL)))
        return PPN_ERROR_BUSY;
    return ask(host, id, &(struct vm_event){.kind = VM_EVENT_RESTORE, .text = name});
}

enum ppn_error vm_host_purge(struct vm_host *host, const struct ppn_request_id *id)
{
    return ask(host, id, &(struct vm_event){.kind = VM_EVENT_PURGE});
}

enum ppn_error vm_host_change(struct vm_host *host, const struct ppn_request_id *id,
                              const struct ppn_vm_config *config,
                              const struct ppn_vm_ownership *ownership)
{
    struct vm_event event = {.kind = VM_EVENT_CHANGE, .config = config, .ownership = ownership};
    vm_thin_review(host);
    return ask(host, id, &event);
}

enum ppn_error vm_host_change_lan(struct vm_host *host, const struct ppn_request_id *id,
                                  const struct ppn_vm_config *config,
                                  const struct ppn_vm_ownership *ownership, unsigned approvals)
{
    struct vm_instance *instance = vm_instance_find(host, id);
    if (instance == NULL)
        return PPN_ERROR_NOT_FOUND;

    /* The approvals come first, because the change starts the job. */
    uint8_t before = instance->lan_approvals;
    instance->lan_approvals |= (uint8_t)approvals;
    enum ppn_error error = vm_host_change(host, id, config, ownership);
    if (error != PPN_OK)
        instance->lan_approvals = before;
    else if (host->nic != NULL && instance->vm.record.slot < PPN_VMS_MAX)
        vm_nic_lan_tags(host->nic, instance->vm.record.slot,
                        ppn_demand_passes_tags(&config->demand));
    return error;
}

void vm_host_set_last_update(struct vm_host *host, const struct ppn_request_id *id,
                             const struct ppn_last_update *last,
                             const struct ppn_request_id *verified)
{
    struct vm_instance *instance = vm_instance_find(host, id);
    if (!instance)
        return;
    instance->vm.record.status.last_update = *last;
    if (verified)
        instance->vm.record.verified_update = *verified;
    instance->pending |= 1u << VM_UPDATE_PERSIST | 1u << VM_UPDATE_PUBLISH;
    vm_instance_continue(instance);
}

void vm_host_set_usb(struct vm_host *host, const struct ppn_request_id *id,
                     const struct ppn_vm_status *status)
{
    struct vm_instance *instance = vm_instance_find(host, id);
    struct ppn_vm_status *own = instance ? &instance->vm.record.status : NULL;
    if (!own || (memcmp(own->usb, status->usb, sizeof(own->usb)) == 0 &&
                 strcmp(own->usb_note, status->usb_note) == 0))
        return;
    memcpy(own->usb, status->usb, sizeof(own->usb));
    memcpy(own->usb_note, status->usb_note, sizeof(own->usb_note));
    instance->pending |= 1u << VM_UPDATE_PUBLISH;
    vm_instance_continue(instance);
}

bool vm_host_written(const struct vm_host *host, const struct ppn_request_id *id)
{
    const struct vm_instance *instance = vm_instance_find(host, id);
    return !instance || vm_instance_written(instance);
}

const struct vm_record *vm_host_record(const struct vm_host *host, const struct ppn_request_id *id)
{
    const struct vm_instance *instance = vm_instance_find(host, id);
    return instance ? &instance->vm.record : NULL;
}

const struct vm_record *vm_host_record_at(const struct vm_host *host, uint32_t index)
{
    return index < host->instance_count ? &host->instances[index]->vm.record : NULL;
}

uint32_t vm_host_running(const struct vm_host *host)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < host->instance_count; i++)
        count += host->instances[i]->vm.process != VM_PROCESS_NONE;
    return count;
}

static struct ppn_vm_info damaged_info(const struct vm_damaged *damaged)
{
    struct ppn_vm_info info = {
        .id = damaged->id, .ownership = damaged->ownership, .status.state = PPN_VM_DAMAGED};
    (void)ppn_text_copy(info.config.name, sizeof(info.config.name), damaged->name);
    (void)ppn_text_copy(info.status.reason, sizeof(info.status.reason), damaged->reason);
    return info;
}

static struct ppn_vm_info instance_info(const struct vm_instance *instance)
{
    struct ppn_vm_info info = vm_info(&instance->vm);
    if (info.status.state == PPN_VM_RUNNING && instance->host->nic &&
        vm_legacy_lacks_address(&instance->vm.record))
        ppn_vm_explain(&info.status, PPN_CAUSE(NONE),
                       "PPN 0.1.0 started it, so it has no network: stop it and start it");
    return info;
}

bool vm_host_find(const struct vm_host *host, const struct ppn_request_id *id,
                  struct ppn_vm_info *info)
{
    const struct vm_instance *instance = vm_instance_find(host, id);
    const struct vm_damaged *damaged = instance ? NULL : vm_damaged_find(host, id);
    if (!instance && !damaged)
        return false;
    *info = instance ? instance_info(instance) : damaged_info(damaged);
    return true;
}

uint32_t vm_host_list(const struct vm_host *host, struct ppn_vm_info *infos, uint32_t capacity)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < host->instance_count; i++) {
        if (count < capacity)
            infos[count] = instance_info(host->instances[i]);
        count++;
    }
    for (uint32_t i = 0; i < host->damaged_count; i++, count++)
        if (count < capacity)
            infos[count] = damaged_info(&host->damaged[i]);
    return count;
}

bool vm_host_uses_image(const struct vm_host *host, const struct ppn_hash *hash)
{
    for (uint32_t i = 0; i < host->instance_count; i++)
        if (ppn_demand_uses(&host->instances[i]->vm.record.config.demand, hash))
            return true;
    for (uint32_t i = 0; i < host->preparation_count; i++)
        if (ppn_demand_uses(&host->preparations[i]->demand, hash))
            return true;
    for (uint32_t i = 0; i < host->expected_count; i++)
        if (ppn_demand_uses(&host->expected[i]->record.config.demand, hash))
            return true;
    for (uint32_t i = 0; i < host->damaged_count; i++)
        if (ppn_hash_is_zero(&host->damaged[i].image_hash) ||
            ppn_hash_equal(&host->damaged[i].image_hash, hash))
            return true;
    return host->surplus > 0 || (host->replicas && host->replicas_need(host->replicas, hash));
}

static void count_expected(const struct vm_expected *expected, struct vm_host_usage *usage)
{
    const struct ppn_demand *demand = &expected->record.config.demand;
    usage->vm_count++;
    if (!expected->record.want_running)
        return;
    usage->memory_bytes += vm_host_memory_bytes(
        ppn_vm_sizes_held(&expected->record.config, &expected->record.status), expected->record.kvm);
    usage->vcpus += demand->vcpus;
}

struct vm_host_usage vm_host_usage(const struct vm_host *host)
{
    struct vm_host_usage usage = {.disk_bytes = vm_host_reserved_bytes(host)};
    for (uint32_t i = 0; i < host->instance_count; i++) {
        const struct vm_instance *instance = host->instances[i];
        const struct vm_record *record = &instance->vm.record;
        struct ppn_vm_sizes held = ppn_vm_sizes_held(&record->config, &record->status);
        uint64_t memory = vm_host_memory_bytes(held, record->kvm);
        if (record->status.state == PPN_VM_TRASHED)
            continue;
        usage.vm_count++;
        bool waits = record->status.state == PPN_VM_WAITING;
        if (instance->vm.process == VM_PROCESS_NONE && record->status.state != PPN_VM_PREPARED &&
            !waits)
            continue;
        usage.memory_bytes += memory;
        usage.waiting_bytes += waits ? memory : 0;
        usage.vcpus += held.vcpus;
        usage.windows |= record->config.demand.windows;
    }
    for (uint32_t i = 0; i < host->damaged_count; i++)
        usage.memory_bytes += host->damaged[i].memory_bytes;
    for (uint32_t i = 0; i < host->expected_count; i++)
        count_expected(host->expected[i], &usage);
    return usage;
}

enum ppn_error vm_host_log_read(struct vm_host *host, const struct ppn_request_id *id,
                                uint64_t offset, uint8_t *bytes, size_t capacity, size_t *size,
                                uint64_t *next_offset)
{
    const struct vm_instance *instance = vm_instance_find(host, id);
    if (!instance)
        return PPN_ERROR_NOT_FOUND;
    return vm_log_read(vm_instance_log(instance).path, instance->log_base, offset, bytes, capacity,
                       size, next_offset);
}

static enum ppn_error reach(struct vm_host *host, const struct ppn_request_id *id,
                            struct vm_instance **instance, struct ppn_failure *failure)
{
    *instance = vm_instance_find(host, id);
    if (!*instance)
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND, "no such VM on this node");
    if (!lives(*instance) || (*instance)->directory_fd < 0)
        return ppn_fail(failure, PPN_ERROR_CONFLICT, "%s is not running; start it first",
                        (*instance)->vm.record.config.name);
    return PPN_OK;
}

static enum ppn_error open_socket(struct vm_instance *instance, const char *name,
                                  struct vm_console **console, struct ppn_failure *failure)
{
    char path[VM_SOCKET_PATH];
    if (*console)
        return PPN_OK;
    vm_socket_path(instance->directory_fd, name, path);
    return vm_console_open(instance->host->loop, path, console, failure);
}

enum ppn_error vm_host_console_attach(struct vm_host *host, const struct ppn_request_id *id,
                                      const struct vm_viewer_handler *handler, void *context,
                                      struct vm_viewer **viewer, struct ppn_failure *failure)
{
    struct vm_instance *instance;
    enum ppn_error error = reach(host, id, &instance, failure);
    if (!error)
        error = open_socket(instance, "console.sock", &instance->console, failure);
    if (error)
        return error;
    return vm_console_attach(instance->console, handler, context, viewer, failure);
}

enum ppn_error vm_host_channel_attach(struct vm_host *host, const struct ppn_request_id *id,
                                      const struct vm_viewer_handler *handler, void *context,
                                      struct vm_viewer **viewer, struct ppn_failure *failure)
{
    struct vm_instance *instance;
    enum ppn_error error = reach(host, id, &instance, failure);
    if (!error)
        error = open_socket(instance, "channel.sock", &instance->channel, failure);
    if (error)
        return error;
    if (vm_console_used(instance->channel))
        return ppn_fail(failure, PPN_ERROR_BUSY, "somebody else is connected to %s at the moment",
                        instance->vm.record.config.name);
    return vm_console_attach(instance->channel, handler, context, viewer, failure);
}
