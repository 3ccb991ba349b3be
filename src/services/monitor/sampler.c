// SPDX-License-Identifier: ISC
#include "services/monitor/sampler.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/log.h"
#include "lib/host/facts.h"
#include "lib/host/host_read.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_file.h"
#include "lib/os/os_lab.h"
#include "node/pool/pool.h"
#include "services/monitor/counters.h"
#include "services/monitor/qemu_counters.h"
#include "vm/host/damage/vm_read_errors.h"
#include "vm/host/space/vm_footprint.h"
#include "vm/net/vm_tap.h"
#include "vm/qemu/vm_blockstats.h"
#include "vm/qemu/vm_qmp_call.h"

enum {
    THREADS = 2, /* so that a slow write delays no sample */
    QEMU_AGAIN_S = 3600,
    QEMU_MS = 5000,      /* how long QEMU has to answer */
    QEMU_URGENT_MS = 200 /* the same while a client is waiting */
};

struct guest {
    struct sample *sample;
    struct ppn_request_id id;
    uint32_t slot;
    pid_t pid;
    const pid_t *threads; /* borrowed from struct vcpus; NULL if they are not known */
    struct vm_disk_totals disks;
};

/* The pending query to the QEMU in a slot. It outlives its sample, so that a frozen or hung QEMU
 * gets no second query and is not waited for again. */
struct question {
    struct vm_qmp_call call;
    bool open;
    struct ppn_instant overdue_at;
    struct guest *guest; /* NULL once its sample has ended */
};

/* The threads that run the virtual CPUs of the QEMU in a slot. They last as long as the process, so
 * QEMU is asked once. `threads` is freed only while the worker has no sample. */
struct vcpus {
    struct vm_qmp_call call;
    bool open; /* then `threads` is NULL */
    pid_t pid;
    uint32_t count;
    pid_t *threads;
};

/* Until `counted`, the readings and sizes belong to the worker, and the guests belong to the
 * loop. */
struct sample {
    struct node_sampler *sampler;
    bool counted, late;
    uint32_t unanswered;
    struct ppn_instant begun, at;
    struct metrics_reading machine;
    uint64_t memory_bytes, disk_bytes;
    uint32_t count;
    struct metrics_reading *readings;
    struct guest guests[];
};

struct node_sampler {
    struct node_sampler_config config;
    struct os_worker *worker;
    struct metrics_store store;
    struct os_timer minute, sample_timer;
    struct sample *sample; /* NULL if no sample is in progress */
    struct ppn_instant sampled_at;
    bool sampled, closing;
    uint32_t cpus;
    uint64_t memory_bytes, disk_bytes;

    char path[NODE_PATH_MAX + 16];
    bool newer_file; /* a later release wrote the file, so it is not overwritten */
    int64_t saved_minute;
    struct ppn_writer saving; /* empty if no write is in progress */
    enum ppn_error save_error, last_save_error;

    struct question questions[PPN_VMS_MAX];
    struct vcpus vcpus[PPN_VMS_MAX];
};

/* ---- the file ---- */

static void load(struct node_sampler *sampler)
{
    uint8_t *bytes = NULL;
    size_t size = 0;
    enum ppn_error error = os_file_read(sampler->path, METRICS_FILE_MAX, &bytes, &size, NULL);
    if (error == PPN_OK)
        error = metrics_store_load(&sampler->store, ppn_slice(bytes, size),
                                   os_now(sampler->config.pool->loop), os_clock_wall());
    free(bytes);
    sampler->newer_file = error == PPN_ERROR_VERSION;
    if (sampler->newer_file)
        ppn_log(PPN_LOG_WARN, "figures",
                "text=\"a newer version of PPN wrote %s; until you upgrade or delete it, the "
                "metrics are lost at each restart\"",
                sampler->path);
    else if (error != PPN_OK && error != PPN_ERROR_NOT_FOUND)
        ppn_log(PPN_LOG_WARN, "figures",
                "text=\"%s cannot be read, so the metrics start over\" cause=\"%s\"", sampler->path,
                ppn_error_text(error));
}

/* Returns false if nothing should be written, such as on a full disk, where the VMs need the space
 * more. */
static bool prepare_save(struct node_sampler *sampler)
{
    const struct node_pool *pool = sampler->config.pool;
    size_t size = metrics_file_size(&sampler->store);
    if (sampler->newer_file || pool->disk_low || sampler->saving.data != NULL)
        return false;
    sampler->saving = ppn_writer(malloc(size), size);
    if (sampler->saving.data == NULL)
        return false;
    metrics_store_write(&sampler->store, os_now(pool->loop), os_clock_wall(), &sampler->saving);
    return true;
}

static void write_file(void *context)
{
    struct node_sampler *sampler = context;
    char other[sizeof(sampler->path) + 8];
    /* The second file has a fixed name, so that a crash cannot leave a temporary file behind. */
    (void)snprintf(other, sizeof(other), "%s.old", sampler->path);
    metrics_file_add_checksum(&sampler->saving);
    sampler->save_error =
        os_file_exchange(sampler->path, other, ppn_written(&sampler->saving), 0600, NULL);
}

static void on_saved(void *context, bool cancelled)
{
    struct node_sampler *sampler = context;
    if (!cancelled && sampler->save_error != PPN_OK && sampler->last_save_error == PPN_OK)
        ppn_log(PPN_LOG_WARN, "figures", "text=\"%s cannot be written\" cause=\"%s\"",
                sampler->path, ppn_error_text(sampler->save_error));
    sampler->last_save_error = sampler->save_error;
    free(sampler->saving.data);
    sampler->saving.data = NULL;
}

static void save_if_due(struct node_sampler *sampler)
{
    int64_t minute = metrics_store_minute(&sampler->store, sampler->sampled_at);
    if (minute - sampler->saved_minute < NODE_METRICS_SAVE_MINUTES)
        return;
    sampler->saved_minute = minute;
    if (prepare_save(sampler) &&
        os_worker_submit(sampler->worker, write_file, on_saved, sampler) != PPN_OK)
        on_saved(sampler, true);
}

/* ---- in the worker ---- */

static bool is_nic(const char *name, const char *prefix, uint64_t *slot)
{
    return strncmp(name, prefix, strlen(prefix)) == 0 && host_number(name + strlen(prefix), slot);
}

static void add_to(uint64_t *value, uint64_t more)
{
    *value = (*value != METRIC_UNKNOWN ? *value : 0) + more;
}

/* What the machine receives from a tap device is what the guest has sent. */
static void count_tap(void *context, const struct metrics_device *interface)
{
    struct sample *sample = context;
    uint64_t slot = 0;
    uint32_t lan_slot;
    uint16_t vlan;
    if (vm_lan_tap_parse(interface->name, &lan_slot, &vlan))
        slot = lan_slot;
    else if (!is_nic(interface->name, VM_TAP_PREFIX, &slot))
        return;
    for (uint32_t i = 0; i < sample->count; i++) {
        if (sample->guests[i].slot != slot || sample->guests[i].pid == 0)
            continue;
        add_to(&sample->readings[i].value[METRIC_RECEIVE], interface->out_bytes);
        add_to(&sample->readings[i].value[METRIC_TRANSMIT], interface->in_bytes);
    }
}

static void count(void *context)
{
    struct sample *sample = context;
    char vms[NODE_PATH_MAX + 8];
    struct host_memory memory;
    struct host_disk disk;
    (void)snprintf(vms, sizeof(vms), "%s/vms", sample->sampler->config.pool->options.state_dir);
    if (host_disk(vms, &disk) == PPN_OK && disk.free_bytes <= disk.total_bytes) {
        sample->disk_bytes = disk.total_bytes;
        sample->machine.value[METRIC_DISK] = disk.total_bytes - disk.free_bytes;
    }
    if (host_memory("", &memory) == PPN_OK) {
        sample->memory_bytes = memory.total_bytes;
        sample->machine.value[METRIC_MEMORY] = memory.total_bytes - memory.available_bytes;
    }
    sample->at = os_clock_boottime();
    host_count_network("", &sample->machine, count_tap, sample);
    for (uint32_t i = 0; i < sample->count; i++) {
        const struct guest *guest = &sample->guests[i];
        struct metrics_reading *reading = &sample->readings[i];
        if (guest->pid != 0)
            host_count_process("", guest->pid, reading);
        if (guest->threads != NULL)
            host_count_cpu_wait("", guest->pid, guest->threads, reading->cpus, reading);
    }
    host_count_machine("", &sample->machine);
}

/* ---- a sample ---- */

static void drop_sample(struct node_sampler *sampler)
{
    struct sample *sample = sampler->sample;
    for (uint32_t i = 0; i < sample->count; i++)
        sampler->questions[sample->guests[i].slot].guest = NULL;
    os_timer_stop(&sampler->sample_timer);
    free(sample->readings);
    free(sample);
    sampler->sample = NULL;
}

static void forget_threads(struct vcpus *vcpus)
{
    free(vcpus->threads);
    vcpus->threads = NULL;
}

static void finish_if_complete(struct node_sampler *sampler)
{
    struct sample *sample = sampler->sample;
    if (!sample->counted || (sample->unanswered > 0 && !sample->late))
        return;
    for (uint32_t i = 0; i < sample->count; i++) {
        const struct guest *guest = &sample->guests[i];
        const struct question *question = &sampler->questions[guest->slot];
        qemu_disk_counters_apply(&guest->disks, &sample->readings[i]);
        sample->readings[i].overdue =
            question->open && ppn_due(question->overdue_at, os_now(sampler->config.pool->loop));
        /* A new QEMU may have the pid of the last one, but has other threads. */
        if (guest->threads != NULL && sample->readings[i].value[METRIC_CPU_WAIT] == METRIC_UNKNOWN)
            forget_threads(&sampler->vcpus[guest->slot]);
    }
    metrics_store_take(&sampler->store, &sample->machine, sample->readings, sample->count,
                       sample->at, os_clock_wall());
    sampler->sampled = true;
    sampler->sampled_at = sample->at;
    sampler->cpus = sample->machine.cpus;
    sampler->memory_bytes = sample->memory_bytes;
    sampler->disk_bytes = sample->disk_bytes;
    drop_sample(sampler);
    save_if_due(sampler);
    sampler->config.sampled(sampler->config.context);
}

static void on_counted(void *context, bool cancelled)
{
    struct sample *sample = context;
    sample->counted = true;
    if (cancelled || sample->sampler->closing)
        drop_sample(sample->sampler);
    else
        finish_if_complete(sample->sampler);
}

static void on_timeout(void *context)
{
    struct node_sampler *sampler = context;
    sampler->sample->late = true;
    finish_if_complete(sampler);
}

static void on_blockstats(void *context, json_t *reply, const struct ppn_failure *failure)
{
    struct question *question = context;
    struct guest *guest = question->guest;
    question->open = false;
    if (guest == NULL)
        return;
    guest->disks = vm_blockstats_sum(reply, NULL);
    if (failure == NULL)
        vm_read_errors_counted(guest->sample->sampler->config.host, &guest->id,
                               guest->disks.failed_reads);
    guest->sample->unanswered--;
    finish_if_complete(guest->sample->sampler);
}

static void ask(const struct node_sampler *sampler, struct vm_qmp_call *call, struct vm_qmp *qmp,
                struct vm_qmp_command command)
{
    command.timeout = ppn_seconds(QEMU_AGAIN_S);
    vm_qmp_execute(call, sampler->config.pool->loop, qmp, &command);
}

static void on_threads(void *context, json_t *reply, const struct ppn_failure *failure)
{
    struct vcpus *vcpus = context;
    (void)failure;
    vcpus->open = false;
    vcpus->threads = qemu_vcpu_threads(reply, vcpus->count);
}

/* Returns NULL until QEMU has named the threads, which no sample waits for. */
static const pid_t *find_threads(struct node_sampler *sampler, const struct vm_footprint *vm)
{
    struct vcpus *vcpus = &sampler->vcpus[vm->slot];
    if (vcpus->open)
        return NULL;
    if (vcpus->pid != vm->pid || vcpus->count != vm->vcpus)
        forget_threads(vcpus);
    if (vcpus->threads != NULL || vm->pid == 0 || vm->qmp == NULL)
        return vcpus->threads;

    vcpus->open = true;
    vcpus->pid = vm->pid;
    vcpus->count = vm->vcpus;
    ask(sampler, &vcpus->call, vm->qmp,
        (struct vm_qmp_command){.name = "query-cpus-fast", .done = on_threads, .context = vcpus});
    return NULL;
}

static void add_guest(struct sample *sample, const struct vm_footprint *vm)
{
    struct guest *guest = &sample->guests[sample->count];
    struct metrics_reading *reading = &sample->readings[sample->count++];
    PPN_ASSERT(vm->slot < PPN_VMS_MAX);
    struct question *question = &sample->sampler->questions[vm->slot];
    *guest = (struct guest){.sample = sample,
                            .id = vm->id,
                            .slot = vm->slot,
                            .pid = vm->pid,
                            .threads = find_threads(sample->sampler, vm)};
    *reading = metrics_reading_unknown();
    reading->id = vm->id;
    reading->cpus = vm->vcpus;
    reading->io_limits = vm->io_limits;
    if (vm->disk_used_bytes != 0)
        reading->value[METRIC_DISK] = vm->disk_used_bytes;
    for (uint32_t i = 0; i < METRICS_COUNT; i++)
        reading->source[i] = (uint64_t)vm->pid;
    if (vm->pid == 0 || vm->qmp == NULL || question->open)
        return;
    question->open = true;
    question->overdue_at = ppn_after(sample->begun, ppn_ms(QEMU_MS));
    question->guest = guest;
    sample->unanswered++;
    ask(sample->sampler, &question->call, vm->qmp,
        (struct vm_qmp_command){
            .name = "query-blockstats", .done = on_blockstats, .context = question});
}

static void begin_sample(struct node_sampler *sampler)
{
    const struct node_pool *pool = sampler->config.pool;
    struct vm_footprint vm;
    size_t capacity = 0;
    for (uint32_t cursor = 0; vm_footprint_next(sampler->config.host, &cursor, &vm);)
        capacity++;
    struct sample *sample = calloc(1, sizeof(*sample) + capacity * sizeof(sample->guests[0]));
    if (sample == NULL)
        return;
    sampler->sample = sample;
    sample->sampler = sampler;
    sample->begun = os_now(pool->loop);
    sample->machine = metrics_reading_unknown();
    /* The battery is slow to read, so the value from daemon/power.c is reused. */
    if (pool->load.power != PPN_POWER_UNKNOWN && pool->load.battery_percent <= 100)
        sample->machine.value[METRIC_BATTERY] = pool->load.battery_percent;
    sample->readings = calloc(capacity + 1, sizeof(*sample->readings));
    for (uint32_t cursor = 0;
         sample->readings != NULL && vm_footprint_next(sampler->config.host, &cursor, &vm);)
        add_guest(sample, &vm);
    os_timer_after(&sampler->sample_timer, ppn_ms(QEMU_MS));
    if (sample->readings == NULL ||
        os_worker_submit(sampler->worker, count, on_counted, sample) != PPN_OK)
        drop_sample(sampler);
}

static void sample_unless_fresh(struct node_sampler *sampler)
{
    struct ppn_instant stale = ppn_after(sampler->sampled_at, ppn_ms(NODE_SAMPLE_FRESH_MS));
    if (sampler->sample == NULL &&
        (!sampler->sampled || ppn_due(stale, os_now(sampler->config.pool->loop))))
        begin_sample(sampler);
}

static void on_minute(void *context)
{
    struct node_sampler *sampler = context;
    struct ppn_instant now = os_now(sampler->config.pool->loop);
    sample_unless_fresh(sampler);
    os_timer_at(&sampler->minute, metrics_store_minute_end(&sampler->store, now));
}

bool node_sampler_refresh(struct node_sampler *sampler)
{
    sample_unless_fresh(sampler);
    if (sampler->sample == NULL)
        return false;
    /* If a sample is already late, the worker is hanging, so no request waits for it again. */
    if (sampler->sample->late)
        return false;
    os_timer_at(&sampler->sample_timer, ppn_after(sampler->sample->begun, ppn_ms(QEMU_URGENT_MS)));
    return true;
}

const struct metrics_store *node_sampler_store(const struct node_sampler *sampler)
{
    return &sampler->store;
}

uint32_t node_sampler_machine(const struct node_sampler *sampler, struct metrics_machine *machine)
{
    const struct node_pool *pool = sampler->config.pool;
    struct ppn_instant since = sampler->sampled ? sampler->sampled_at : pool->started;
    int64_t age_ms = ppn_to_ms(ppn_between(since, os_now(pool->loop)));
    *machine = (struct metrics_machine){.metrics = sampler->store.machine->metrics,
                                        .cpus = sampler->cpus,
                                        .memory_bytes = sampler->memory_bytes,
                                        .disk_bytes = sampler->disk_bytes};
    return age_ms < 0 ? 0 : age_ms < UINT32_MAX ? (uint32_t)age_ms : UINT32_MAX;
}

struct node_sampler *node_sampler_open(const struct node_sampler_config *config)
{
    struct os_loop *loop = config->pool->loop;
    struct node_sampler *sampler = calloc(1, sizeof(*sampler));
    if (sampler == NULL)
        return NULL;
    if (metrics_store_init(&sampler->store, os_now(loop), os_clock_wall()) != PPN_OK ||
        os_worker_open(loop, THREADS, &sampler->worker, NULL) != PPN_OK) {
        metrics_store_free(&sampler->store);
        free(sampler);
        return NULL;
    }
    sampler->config = *config;
    sampler->saved_minute = metrics_store_minute(&sampler->store, os_now(loop));
    (void)snprintf(sampler->path, sizeof(sampler->path), "%s/figures",
                   config->pool->options.state_dir);
    load(sampler);
    os_timer_init(&sampler->sample_timer, loop, on_timeout, sampler);
    os_timer_init(&sampler->minute, loop, on_minute, sampler);
    /* tools/bench switches sampling off to measure its cost. */
    if (!os_in_lab() || getenv("PPN_LAB_FIGURES") == NULL)
        os_timer_after(&sampler->minute, ppn_ms(0));
    return sampler;
}

void node_sampler_close(struct node_sampler *sampler)
{
    if (sampler == NULL)
        return;
    sampler->closing = true;
    os_timer_stop(&sampler->minute);
    os_worker_close(sampler->worker);
    if (sampler->sample != NULL)
        drop_sample(sampler);
    for (uint32_t i = 0; i < PPN_VMS_MAX; i++) {
        if (sampler->questions[i].open)
            vm_qmp_cancel(&sampler->questions[i].call);
        if (sampler->vcpus[i].open)
            vm_qmp_cancel(&sampler->vcpus[i].call);
        forget_threads(&sampler->vcpus[i]);
    }
    /* Without a sample, as after a failed start, there is nothing new to save. */
    if (sampler->sampled && prepare_save(sampler)) {
        write_file(sampler);
        on_saved(sampler, false);
    }
    metrics_store_free(&sampler->store);
    free(sampler);
}
