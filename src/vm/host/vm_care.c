// SPDX-License-Identifier: ISC
#include "vm/host/vm_care.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/model/disk.h"
#include "lib/base/log.h"
#include "lib/base/number.h"
#include "lib/base/step.h"
#include "lib/model/vm_fields.h"
#include "lib/os/os_file.h"
#include "lib/os/os_space.h"
#include "vm/core/vm_eviction.h"
#include "vm/core/vm_start.h"
#include "vm/disk/vm_layer.h"
#include "vm/host/running/vm_balloons.h"
#include "vm/host/running/vm_cds.h"
#include "vm/host/damage/vm_check.h"
#include "vm/host/running/vm_clock.h"
#include "vm/host/running/vm_disk_usage.h"
#include "vm/host/state/vm_folder.h"
#include "vm/host/instance/vm_instance.h"
#include "vm/host/running/vm_io_limits.h"
#include "vm/host/state/vm_keys.h"
#include "vm/host/instance/vm_log_jobs.h"
#include "vm/host/space/vm_thin.h"
#include "vm/host/space/vm_trash_evict.h"
#include "vm/host/state/vm_trash_link.h"
#include "vm/qemu/vm_firmware_file.h"
#include "vm/qemu/vm_tpm.h"

/* Periodic work of vm_host. Every few seconds it checks logs and disks. Every hour it ages the
 * trash. While a VM waits to start, it checks for room. */

enum {
    START_LOOK_MS = 1000,
    HOUR_S = 3600,
    SHORT_S = 600,       /* a disk is full this long before trash is deleted */
    SHORT_PAUSED_S = 30, /* the same while a guest is paused */
};

/* ---- guests without cloud-init ---- */

static struct vm *running_in(const struct vm_host *host, uint32_t slot)
{
    for (uint32_t i = 0; i < host->instance_count; i++) {
        struct vm *vm = &host->instances[i]->vm;
        if (vm->record.slot == slot && vm->process == VM_PROCESS_ALIVE)
            return vm;
    }
    return NULL;
}

static const char *name_in(void *context, uint32_t slot)
{
    const struct vm *vm = running_in(context, slot);
    return vm ? vm->record.config.name : NULL;
}

static void on_heard(void *context, uint32_t slot, enum vm_boot_sign sign)
{
    const struct vm_host *host = context;
    struct vm *vm = running_in(host, slot);
    if (sign == VM_BOOT_LEASE && (vm->boot.signs & VM_BOOT_LEASE) == 0)
        ppn_log(PPN_LOG_INFO, "vm-lease", "vm=%s", vm->record.config.name);
    vm_boot_hear(&vm->boot, os_now(host->loop), sign);
}

/* A person may repair the network of a guest long after its boot, so a VM that is not ready is
 * asked for ever, and sampled again once it answers. */
static void look_at_guest(struct vm_instance *instance)
{
    const struct vm *vm = &instance->vm;
    struct vm_nic *nic = instance->host->nic;
    bool unready = vm->process == VM_PROCESS_ALIVE && !vm->record.status.ready;
    if (nic && !vm->boot.seeded && (vm->boot.watched || unready))
        vm_nic_probe(nic, vm->record.slot);
    if (instance->qmp && (vm->boot.watched || (unready && vm_boot_unseeded(&vm->boot))))
        vm_qmp_disk_counters(instance->qmp);
    vm_cds_reconcile(instance); /* a missing ISO may have been added */
    vm_io_limits_reconcile(instance);
}

/* ---- the guest's report ---- */

/* The core decides whether the difference is worth telling the pool. */
static void look_at_usage(struct vm_instance *instance)
{
    const struct vm_report *report = &instance->vm.report;
    if (instance->vm.record.status.state == PPN_VM_RUNNING &&
        memcmp(&report->heard.usage, &report->shown.usage, sizeof(report->heard.usage)) != 0)
        vm_instance_event(instance, VM_EVENT_TIME, NULL);
}

static void look_at_lan(struct vm_instance *instance)
{
    struct vm *vm = &instance->vm;
    if (!instance->host->nic || !vm_address_on_lan(&vm->record.status.address) ||
        vm->process != VM_PROCESS_ALIVE)
        return;
    struct ppn_lan_status lan = vm_nic_lan_status(instance->host->nic, vm->record.slot);
    if (lan.state == PPN_LAN_NO_ADDRESS && !vm->record.status.ready)
        lan.state = PPN_LAN_UNKNOWN; /* a first boot or an installer may take long */
    if (memcmp(&lan, &vm->report.heard.lan, sizeof(lan)) == 0)
        return;
    vm->report.heard.lan = lan;
    vm_instance_event(instance, VM_EVENT_TIME, NULL);
}

static void look_at_outbound(struct vm_instance *instance)
{
    struct vm *vm = &instance->vm;
    if (!instance->host->nic || vm->process != VM_PROCESS_ALIVE)
        return;

    enum ppn_outbound_state state = vm_nic_outbound_state(instance->host->nic, vm->record.slot);
    if (state == vm->report.heard.outbound)
        return;
    vm->report.heard.outbound = state;
    vm_instance_event(instance, VM_EVENT_TIME, NULL);
}

/* ---- starts ---- */

static uint32_t collect(const struct vm_host *host, struct vm **vms)
{
    for (uint32_t i = 0; i < host->instance_count; i++)
        vms[i] = &host->instances[i]->vm;
    return host->instance_count;
}

static void on_start(void *context)
{
    struct vm_host *host = context;
    struct vm *vms[PPN_VMS_MAX], *due[PPN_VMS_MAX];
    struct ppn_instant now = os_now(host->loop);
    uint32_t count = collect(host, vms), booting = 0;
    host->looked = now;
    for (uint32_t i = 0; i < count; i++) {
        if (!vm_boots(vms[i], now) || (host->instances[i]->fenced && !host->instances[i]->qmp))
            continue;
        booting++;
        if (host->instances[i]->qmp) /* to see soon that it has become quiet */
            vm_qmp_disk_counters(host->instances[i]->qmp);
    }
    uint32_t due_count = vm_start_order(vms, count, host->probed, now, due);
    for (uint32_t i = 0; i < due_count && booting < VM_STARTS_MAX; i++) {
        struct vm_instance *instance = vm_instance_find(host, &due[i]->record.id);
        struct ppn_failure why = {0};
        if (instance->fenced) {
            vm_instance_no_room(instance, &VM_FENCED);
        } else if (vm_check_mark(host, &due[i]->record.id, &why) != PPN_OK ||
                   !vm_instance_has_key(instance, &why)) {
            vm_instance_no_room(instance, &why);
        } else if (host->hooks.room(host->context, &due[i]->record, &why)) {
            if (!vm_balloons_settled(host))
                break;
            vm_instance_event(instance, VM_EVENT_AUTOSTART, NULL);
            booting++;
        } else if (vm_balloons_make_space(instance)) {
            break; /* the VMs behind it must not take that memory */
        } else {
            vm_instance_no_room(instance, &why);
        }
    }
    vm_care_look(host);
}

void vm_care_look(struct vm_host *host)
{
    struct vm *vms[PPN_VMS_MAX];
    for (uint32_t i = 0; host->nic && i < host->instance_count; i++) {
        const struct vm *vm = &host->instances[i]->vm;
        if (vm->process == VM_PROCESS_ALIVE)
            vm_nic_ipv4_only(host->nic, vm->record.slot, vm->record.status.no_cloud_init);
    }
    if (!host->may_start || host->off || host->closing)
        return;
    struct ppn_instant next = vm_start_next(vms, collect(host, vms), host->probed);
    struct ppn_instant soonest = ppn_after(host->looked, ppn_ms(START_LOOK_MS));
    os_timer_at(&host->start, ppn_before(next, soonest) ? soonest : next);
}

void vm_host_allow_starts(struct vm_host *host)
{
    host->may_start = true;
    vm_keys_retry(host);
    vm_care_look(host);
}

void vm_host_park(struct vm_host *host)
{
    for (uint32_t i = 0; i < host->instance_count; i++)
        vm_instance_event(host->instances[i], VM_EVENT_HOST_OFF, NULL);
}

void vm_host_off(struct vm_host *host)
{
    host->off = true;
    os_timer_stop(&host->start);
    vm_host_park(host);
    if (host->reconcile_moves)
        host->reconcile_moves(host);
}

bool vm_host_is_off(const struct vm_host *host)
{
    return host->off;
}

/* ---- keys ---- */

static void look_at_key(struct vm_instance *instance)
{
    const struct vm_record *record = &instance->vm.record;
    struct vm_host *host = instance->host;
    struct ppn_failure why = {0};
    if (!record->config.demand.encrypted)
        return;
    /* A machine that may not start a guest yet has not heard of its pool. */
    if (host->may_start && record->status.state != PPN_VM_TRASHED)
        (void)!vm_keys_need(host, &record->config.lock, NULL, &why);
    struct vm_event event = {.kind = VM_EVENT_KEY,
                             .locked = !vm_keys_have(host, &record->config.lock, NULL),
                             .text = why.code != PPN_OK ? why.text : NULL,
                             .advice = &why.advice};
    bool has_come = instance->vm.locked && !event.locked;
    if (event.locked || instance->vm.locked)
        (void)!vm_instance_step(instance, &event);
    /* After a power cut the key comes just after a look, and must not wait for the next. */
    if (has_come) {
        host->looked = (struct ppn_instant){0};
        vm_care_look(host);
    }
}

void vm_care_keys(void *context)
{
    struct vm_host *host = context;
    for (uint32_t i = 0; i < host->instance_count; i++)
        look_at_key(host->instances[i]);
}

/* ---- TPMs ---- */

/* Work for the writer thread. It has its own copies, since the VM may be removed meanwhile. */
struct saving {
    char directory[VM_PATH_MAX + 1];
    struct ppn_failure failure;
};

static void save(void *context)
{
    struct saving *saving = context;
    (void)!vm_tpm_save(saving->directory, &saving->failure);
}

static void on_saved(void *context, bool cancelled)
{
    struct saving *saving = context;
    if (!cancelled && saving->failure.code)
        ppn_log(PPN_LOG_WARN, "vm-tpm", "directory=%s cause=\"%s\"", saving->directory,
                saving->failure.text);
    free(saving);
}

static void save_if_changed(struct vm_instance *instance)
{
    uint64_t stamp = vm_firmware_state_stamp(instance->directory, VM_FIRMWARE_STATE_TPM);
    struct saving *saving = stamp != instance->tpm_stamp ? calloc(1, sizeof(*saving)) : NULL;
    if (!saving)
        return;
    memcpy(saving->directory, instance->directory, sizeof(saving->directory));
    if (os_worker_submit(instance->host->writer, save, on_saved, saving))
        free(saving);
    else
        instance->tpm_stamp = stamp;
}

static void look_at_tpm(struct vm_instance *instance)
{
    const struct vm *vm = &instance->vm;
    if (!vm->record.config.demand.tpm || vm->record.removing)
        return;
    save_if_changed(instance);
    /* A QEMU that shuts down ends its swtpm first. */
    if (vm->record.status.state != PPN_VM_RUNNING || vm->tpm_lost || vm->guest_off ||
        !instance->process || vm_tpm_alive(instance->directory))
        return;
    ppn_log(PPN_LOG_WARN, "vm-tpm", "vm=%s cause=\"its swtpm has ended\"", vm->record.config.name);
    vm_instance_event(instance, VM_EVENT_TPM_LOST, NULL);
}

/* ---- the size of the trash ---- */

struct usage {
    struct ppn_request_id id;
    uint64_t disk_bytes, used_bytes;
};

struct measurement {
    struct vm_host *host; /* not for the worker thread */
    char root[VM_PATH_MAX + 1];
    uint32_t count;
    struct usage entries[PPN_VMS_MAX];
};

static void measure(void *context)
{
    struct measurement *job = context;
    char directory[VM_PATH_MAX + 1];

    for (struct usage *entry = job->entries; entry < job->entries + job->count; entry++) {
        vm_move_directory(job->root, &entry->id, directory);
        entry->used_bytes = vm_trash_used_bytes(directory, entry->disk_bytes);
    }
}

static void on_measured(void *context, bool cancelled)
{
    struct measurement *job = context;

    for (uint32_t i = 0; !cancelled && !job->host->closing && i < job->count; i++) {
        struct vm_instance *instance = vm_instance_find(job->host, &job->entries[i].id);
        if (instance && instance->vm.record.status.state == PPN_VM_TRASHED)
            instance->disk_used_bytes = job->entries[i].used_bytes;
    }

    job->host->measuring_trash = false;
    vm_host_job_done(job->host);
    free(job);
}

/* This lists folders, so it runs on the worker: a worn disk could stall the event loop. */
static void measure_trash(struct vm_host *host)
{
    struct measurement *job = host->measuring_trash ? NULL : calloc(1, sizeof(*job));
    if (!job)
        return;

    job->host = host;
    memcpy(job->root, host->root, sizeof(job->root));
    for (uint32_t i = 0; i < host->instance_count; i++) {
        const struct vm_record *record = &host->instances[i]->vm.record;
        if (record->status.state == PPN_VM_TRASHED)
            job->entries[job->count++] =
                (struct usage){.id = record->id, .disk_bytes = ppn_vm_image_bytes(&record->config)};
    }

    if (job->count == 0 || os_worker_submit(host->worker, measure, on_measured, job)) {
        free(job);
        return;
    }
    host->measuring_trash = true;
    host->jobs++;
}

/* ---- disks ---- */

uint64_t vm_host_disk_free(const struct vm_host *host)
{
    struct ppn_disk_figures figures = vm_host_disk_figures(host, NULL);
    return figures.total_bytes > 0 ? ppn_minus(figures.free_bytes, figures.reserved_bytes) : 0;
}

/* Deletes VMs from the trash to make room, one at a time and only while necessary. */
static void look_at_trash(struct vm_host *host, bool room, bool paused)
{
    struct ppn_instant now = os_now(host->loop);
    if (room)
        host->short_since = PPN_NEVER;
    else if (host->short_since.ns == PPN_NEVER.ns)
        host->short_since = now;
    int64_t patience_s = paused ? SHORT_PAUSED_S : SHORT_S;
    if (ppn_due(ppn_after(host->short_since, ppn_seconds(patience_s)), now))
        vm_trash_evict_for_space(host, vm_instance_event);
    vm_trash_evict_for_spare_space(
        host, ppn_disk_reservable(host->disk_total_bytes, vm_host_disk_free(host)),
        vm_instance_event);
    vm_trash_evict_for_slots(host, false, vm_instance_event);
}

static bool trash_resumes_thin(const struct vm_host *host, const struct ppn_disk_figures *space)
{
    return vm_eviction_resumes_thin(
        &(struct vm_eviction_space){.total_bytes = space->total_bytes,
                                    .free_bytes = space->free_bytes,
                                    .reserved_bytes = space->reserved_bytes,
                                    .trash_bytes = vm_trash_evictable_bytes(host)});
}

static void resume(struct vm_instance *instance)
{
    if (!instance->thin.held)
        vm_instance_event(instance, VM_EVENT_ROOM, NULL);
}

static void look_at_disk(struct vm_host *host)
{
    bool paused = false, thin_paused = false;
    for (uint32_t i = 0; i < host->instance_count; i++) {
        vm_thin_measure(host->instances[i]);
        if (host->instances[i]->pending != 0)
            vm_instance_continue(host->instances[i]);
        const struct vm *vm = &host->instances[i]->vm;
        paused |= vm->pause == VM_PAUSE_FULL;
        thin_paused |= vm->pause == VM_PAUSE_FULL && vm->record.config.demand.thin;
    }
    struct ppn_disk_figures space = vm_host_disk_figures(host, NULL);
    if (space.total_bytes == 0)
        return;
    bool room = ppn_disk_allowance(PPN_WORK_GUEST, space) > 0;
    host->disk_total_bytes = space.total_bytes;
    look_at_trash(host, room && !(thin_paused && trash_resumes_thin(host, &space)), paused);
    for (uint32_t i = 0; i < host->instance_count && room && paused; i++)
        if (!host->instances[i]->vm.record.config.demand.thin)
            resume(host->instances[i]);
    vm_thin_review(host);
}

static void on_thin(void *context)
{
    vm_thin_reconcile(context, resume);
}

static void on_care(void *context)
{
    struct vm_host *host = context;
    for (uint32_t i = 0; i < host->instance_count; i++)
        if (host->instances[i]->vm.process == VM_PROCESS_ALIVE)
            vm_log_job_trim(host->instances[i]);
    for (uint32_t i = 0; i < host->instance_count; i++)
        look_at_guest(host->instances[i]);
    for (uint32_t i = 0; i < host->instance_count; i++)
        look_at_tpm(host->instances[i]);
    for (uint32_t i = 0; i < host->instance_count; i++) {
        look_at_lan(host->instances[i]);
        look_at_outbound(host->instances[i]);
    }
    for (uint32_t i = 0; i < host->instance_count; i++)
        look_at_usage(host->instances[i]);
    for (uint32_t i = 0; host->reconcile_encryption && i < host->instance_count; i++)
        host->reconcile_encryption(host->instances[i]);
    look_at_disk(host);
    measure_trash(host);
    vm_clocks_reconcile(host);
    vm_disk_usage_poll(host);
    vm_care_keys(host);
    vm_keys_expire(host);
    if (host->reconcile_moves)
        host->reconcile_moves(host);
    if (ppn_due(host->next_hour, os_now(host->loop))) {
        host->next_hour = ppn_after(os_now(host->loop), ppn_seconds(HOUR_S));
        for (uint32_t i = 0; i < host->instance_count; i++)
            if (!vm_trash_is_unsharing(host->instances[i]->directory))
                vm_instance_event(host->instances[i], VM_EVENT_HOUR, NULL);
    }
    os_timer_after(&host->care, ppn_ms(VM_CARE_MS));
}

void vm_care_open(struct vm_host *host)
{
    os_timer_init(&host->care, host->loop, on_care, host);
    os_timer_init(&host->start, host->loop, on_start, host);
    os_timer_init(&host->thin, host->loop, on_thin, host);
    vm_balloons_open(host, vm_instance_continue);
    host->disk_total_bytes = os_space_at(host->root).total_bytes;
    os_timer_after(&host->care, ppn_ms(VM_CARE_MS));
    if (host->nic)
        vm_nic_listen(host->nic, &(struct vm_link_hooks){host, name_in, on_heard});
    host->looked = (struct ppn_instant){0};
    host->short_since = PPN_NEVER;
    host->next_hour = ppn_after(os_now(host->loop), ppn_seconds(HOUR_S));
}

void vm_care_close(struct vm_host *host)
{
    os_timer_stop(&host->care);
    os_timer_stop(&host->thin);
    vm_balloons_close(host);
    os_timer_stop(&host->start);
}
