// SPDX-License-Identifier: ISC
#include <inttypes.h>
#include <string.h>

#include "lib/model/disk_layout.h"
#include "lib/base/limits.h"
#include "lib/base/name.h"
#include "lib/model/qcow2_cache.h"
#include "lib/base/step.h"
#include "lib/model/vm_fields.h"
#include "vm/core/vm_internal.h"

#define MIB ((uint64_t)1 << 20)

static enum ppn_vm_problem problem_of(const struct vm *vm)
{
    if (vm->record.status.state != PPN_VM_RUNNING)
        return PPN_PROBLEM_NONE;
    if (vm->boot.problem != PPN_PROBLEM_NONE || !vm->record.status.ready)
        return vm->boot.problem;
    if (vm->record.setup == VM_SETUP_FAILED)
        return PPN_PROBLEM_CLOUD_INIT;
    return vm->record.setup == VM_SETUP_INTERRUPTED ? PPN_PROBLEM_INTERRUPTED : PPN_PROBLEM_NONE;
}

/* A problem is the reason too, because 0.2.0 shows only that. */
static void explain_boot(const struct vm *vm, struct ppn_vm_status *status)
{
    const char *name = vm->record.config.name;
    char text[PPN_REASON_MAX + 1];
    if (status->problem != PPN_PROBLEM_NONE) {
        struct ppn_advice advice = ppn_vm_problem_text(status->problem, name, text);
        advice.cause = PPN_CAUSE_GUEST_PROBLEM;
        ppn_vm_explain(status, advice, "%s", text);
    } else if (!status->ready && vm->boot.silent) {
        ppn_vm_explain(
            status, PPN_CAUSE(NONE),
            "the guest does not request an address. Its interface here is enp0s5: set that to DHCP "
            "before the export; see /usr/share/doc/ppn/manual/existing-server.md");
    } else if (!status->ready && vm->boot.slow && vm->record.setup == VM_SETUP_NONE) {
        ppn_vm_explain(status, PPN_NEXT(LOGS, name),
                       "the guest has not reported: its image may not have cloud-init; see {next}");
    } else if (!status->ready && vm->boot.slow) {
        /* A seed of 0.2.0 reports only in the first boot, which the user-data may have cut short. */
        ppn_vm_explain(status, PPN_NEXT(LOGS, name),
                       "cloud-init has not finished: the guest is still booting, or PPN 0.2.0 "
                       "created it and it restarted during its first boot; see {next}");
    }
}

static void explain_guest(const struct vm *vm, struct ppn_vm_status *status)
{
    if (vm_balloon_stays_starved(&vm->balloon))
        ppn_vm_explain(status, PPN_CAUSE(NONE),
                       "it is short of memory, because its machine can give it only %" PRIu64
                       " MiB now; stop another VM on that machine, or move one away",
                       status->balloon.share_bytes / MIB);
    else if (vm->vss_fault != VM_VSS_NO_FAULT)
        ppn_vm_explain(status, PPN_CAUSE(NONE),
                       "its backups resemble a disk after a power cut, because its guest agent %s",
                       vm->vss_fault == VM_VSS_OLD_AGENT
                           ? "is too old for copy-only VSS; install the latest virtio-win tools"
                           : "could not select copy-only VSS; let it run reg.exe with guest-exec");
}

struct ppn_vm_info vm_info(const struct vm *vm)
{
    const struct vm_record *record = &vm->record;
    struct ppn_vm_info info = {.id = record->id,
                               .config = record->config,
                               .ownership = record->ownership,
                               .status = record->status};
    info.status.problem = problem_of(vm);
    info.status.locked = vm->locked;
    info.status.damage = vm->damage;
    info.status.health = vm->health.shown;
    info.status.report = vm->report.shown;
    if (record->status.state == PPN_VM_TRASHED && record->trash_hours < vm->config.trash_hours)
        info.status.trash_hours = vm->config.trash_hours - record->trash_hours;
    if (record->status.state == PPN_VM_RUNNING && vm->tpm_lost)
        ppn_vm_explain(&info.status, PPN_NEXT(RESTART, record->config.name),
                       "its TPM does not answer, because swtpm has exited; {next} restores it with "
                       "all its stored data");
    else if (record->status.state == PPN_VM_RUNNING && vm->io_limits_failure[0] != '\0')
        ppn_vm_explain(&info.status, PPN_NEXT(RESTART, record->config.name),
                       "its disk I/O limits cannot be set (%s); try {next}", vm->io_limits_failure);
    else if (record->status.state == PPN_VM_RUNNING && record->status.reason[0] == '\0')
        explain_boot(vm, &info.status);
    else if (record->status.state == PPN_VM_PAUSED && vm->pause == VM_PAUSE_FULL)
        info.status.reason_advice = ppn_advice_pack(PPN_CAUSE(PAUSED_DISK_FULL));
    else if (record->status.state == PPN_VM_PAUSED && record->status.balloon.exceeded)
        ppn_vm_explain(&info.status, PPN_CAUSE(PAUSED_MEMORY),
                       "it needs more than the %" PRIu64 " MiB of memory that its machine can "
                       "give it now; it resumes automatically when memory is free",
                       record->status.balloon.share_bytes / MIB);
    if (record->status.state == PPN_VM_RUNNING && info.status.reason[0] == '\0')
        explain_guest(vm, &info.status);
    return info;
}

static bool terminated(const char *text, size_t capacity)
{
    return memchr(text, 0, capacity) != NULL;
}

static bool model_valid(const char model[static PPN_MODEL_MAX + 1])
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.";
    return terminated(model, PPN_MODEL_MAX + 1) && strspn(model, allowed) == strlen(model);
}

bool vm_hardware_valid(const struct ppn_vm_hardware *hardware)
{
    static const char family[] = "pc-q35-";
    const char *type = hardware->machine_type;
    return model_valid(type) && model_valid(hardware->cpu_model) &&
           (!type[0] || memcmp(type, family, sizeof(family) - 1) == 0);
}

/* An encrypted VM has a lock, and neither a secret in clear nor a base image. */
static bool secrets_valid(const struct vm_record *record)
{
    const struct ppn_vm_lock *lock = &record->config.lock;
    if (record->config.demand.sealed && !ppn_vm_lock_sealed(lock))
        return false;
    if (!record->config.demand.encrypted)
        return ppn_all_zero((const uint8_t *)lock, sizeof(*lock));
    return !ppn_all_zero(lock->key_id, sizeof(lock->key_id)) &&
           !ppn_all_zero(lock->sealed_key, sizeof(lock->sealed_key)) &&
           ppn_all_zero(record->login_secret, sizeof(record->login_secret)) &&
           vm_standalone(record);
}

enum ppn_error vm_record_check(const struct vm_record *record)
{
    if (ppn_fields_check(&ppn_vm_config_fields, &record->config) ||
        ppn_fields_check(&ppn_vm_status_fields, &record->status))
        return PPN_ERROR_INVALID;
    if (record->transit.overlays > VM_OVERLAYS_MAX || !secrets_valid(record))
        return PPN_ERROR_INVALID;
    if (record->config.demand.memory_bytes < VM_MEMORY_MIN ||
        record->config.demand.memory_bytes > VM_MEMORY_MAX || record->config.demand.vcpus < 1 ||
        record->config.demand.vcpus > VM_VCPUS_MAX)
        return PPN_ERROR_INVALID;
    if (record->config.demand.disk_bytes == 0 || record->config.demand.disk_bytes > VM_DISK_MAX ||
        record->slot >= PPN_VMS_MAX)
        return PPN_ERROR_INVALID;
    if (record->config.demand.lan && ppn_firewall_any(&record->config.demand.firewall))
        return PPN_ERROR_INVALID;
    if (record->config.demand.vlan != 0 && !record->config.demand.lan)
        return PPN_ERROR_INVALID;
    if (ppn_disks_check(&record->config.demand, NULL))
        return PPN_ERROR_INVALID;
    if ((unsigned)record->disk > VM_DISK_KEPT || (unsigned)record->status.state > PPN_VM_TRASHED)
        return PPN_ERROR_INVALID;
    if ((unsigned)record->setup > VM_SETUP_FAILED || !vm_hardware_valid(&record->status.hardware))
        return PPN_ERROR_INVALID;
    if (record->removing && record->want_running)
        return PPN_ERROR_INVALID;
    return PPN_OK;
}

/* QEMU's default translation cache is 1 GiB for any guest; a quarter of the guest's memory showed
 * no difference in boot time at a fifth of the resident size. */
uint32_t vm_tb_mib(uint64_t guest_bytes)
{
    uint64_t mib = guest_bytes / 4 / MIB;
    if (mib < 32)
        mib = 32;
    if (mib > 512)
        mib = 512;
    return (uint32_t)mib;
}

/* QEMU without its guest: 60 MiB measured with these devices; page tables and slack make it more
 * with the guest's size. */
uint64_t vm_host_memory_bytes(struct ppn_vm_sizes sizes, bool kvm)
{
    uint64_t guest_bytes = sizes.memory_bytes;
    uint64_t overhead = 80 * MIB + guest_bytes / 64 + ppn_qcow2_cache_extra_bytes(sizes.disk_bytes);
    if (!kvm)
        overhead += vm_tb_mib(guest_bytes) * MIB;
    return guest_bytes + overhead;
}

/* Memory beyond the reservation, for QEMU's disk caches and the machine's page cache. */
#define MEMORY_MARGIN (256 * MIB)
/* The part of that which a shrunk guest gets before the kernel stalls it. */
#define THROTTLE_MARGIN (64 * MIB)

struct vm_limits vm_limits(const struct vm_record *record)
{
    struct ppn_vm_sizes sizes = ppn_vm_sizes_now(&record->config, &record->status);
    uint64_t returned = ppn_balloon_returned_bytes(&record->config, &record->status);
    uint64_t memory = vm_host_memory_bytes(sizes, record->kvm) - returned;
    return (struct vm_limits){
        .memory_bytes = memory + MEMORY_MARGIN,
        .throttle_bytes = returned > 0 ? memory + THROTTLE_MARGIN : 0,
        .cpus = sizes.vcpus + 1, /* one for the disks and the network */
        .tasks = VM_TASKS_MAX,
    };
}
