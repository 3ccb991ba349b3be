// SPDX-License-Identifier: ISC
#include "vm/move/vm_trial.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "vm/host/vm_encrypted.h"
#include "vm/move/vm_move_internal.h"
#include "vm/qemu/vm_log.h"

enum { SAMPLE_MS = 1000, SILENT_S = 120 /* for QEMU to answer, not its guest */ };

struct vm_trial {
    const struct vm_script *folder; /* the arrival's host, id and directory */
    struct vm_log_folder log;
    struct vm_proof proof;
    struct ppn_failure failure;
    struct vm_qmp *qmp;
    int directory_fd;
    uint64_t log_boot; /* where the present boot begins in the console's log */
    struct ppn_instant heard;
    struct os_timer timer;
    vm_trial_fn *done;
    void *context;
};

void vm_trial_reserve(struct vm_arrival *arrival)
{
    arrival->expected.record.want_running = true;
}

static struct ppn_instant now_of(const struct vm_trial *trial)
{
    return os_now(trial->folder->host->loop);
}

static void on_running(void *context)
{
    (void)context;
}

static void on_hardware(void *context, const struct ppn_vm_hardware *hardware)
{
    (void)context;
    (void)hardware;
}

static void on_paused(void *context, const char *why, bool disk_full)
{
    struct vm_trial *trial = context;
    (void)ppn_fail(&trial->failure, disk_full ? PPN_ERROR_NO_SPACE : PPN_ERROR_IO, "%s",
                   disk_full ? "the disk of the machine is full" : why);
}

static void on_begun(void *context)
{
    struct vm_trial *trial = context;
    trial->proof.reports = true;
    vm_boot_reach(&trial->proof.boot, VM_BOOT_SYSTEM);
}

static void on_ready(void *context, bool errors)
{
    struct vm_trial *trial = context;
    (void)errors;
    vm_proof_ready(&trial->proof, now_of(trial));
}

static void on_counters(void *context, uint64_t read_bytes, uint64_t written_bytes)
{
    static uint8_t text[VM_BOOT_CONSOLE_BYTES];
    struct vm_trial *trial = context;
    const char *directory = trial->log.path;
    uint64_t end = vm_log_end(directory, 0), next = 0;
    uint64_t from = end > trial->log_boot + sizeof(text) ? end - sizeof(text) : trial->log_boot;
    size_t size = 0;
    if (vm_log_read(directory, 0, from, text, sizeof(text), &size, &next) != PPN_OK)
        size = 0;
    trial->heard = now_of(trial);
    vm_proof_sample(&trial->proof, trial->heard,
                    &(struct vm_boot_sample){.read_bytes = read_bytes,
                                             .written_bytes = written_bytes,
                                             .console_bytes = end,
                                             .console = ppn_slice(text, size)});
}

static void on_guest_off(void *context)
{
    struct vm_trial *trial = context;
    if (!vm_proof_decided(&trial->proof))
        trial->proof.failure = "it switches itself off";
}

static void on_guest_reset(void *context)
{
    struct vm_trial *trial = context;
    trial->log_boot = vm_log_end(trial->log.path, 0);
    vm_boot_reset(&trial->proof.boot, now_of(trial));
}

static void on_lost(void *context)
{
    ((struct vm_trial *)context)->qmp = NULL;
}

static void connect_qemu(struct vm_trial *trial)
{
    static const struct vm_qmp_handler handler = {.on_running = on_running,
                                                  .on_paused = on_paused,
                                                  .on_begun = on_begun,
                                                  .on_ready = on_ready,
                                                  .on_hardware = on_hardware,
                                                  .on_disk_counters = on_counters,
                                                  .on_guest_off = on_guest_off,
                                                  .on_guest_reset = on_guest_reset,
                                                  .on_lost = on_lost};
    char path[VM_SOCKET_PATH], uuid[PPN_UUID_TEXT];
    vm_socket_path(trial->directory_fd, "qmp.sock", path);
    ppn_request_id_text(&trial->folder->id, uuid);
    (void)!vm_qmp_open(trial->folder->host->loop, path, uuid, &handler, trial, &trial->qmp, NULL);
}

static void check_qemu(struct vm_trial *trial)
{
    char words[PPN_REASON_MAX + 1];
    if (trial->folder->host->off) {
        (void)ppn_fail(&trial->failure, PPN_ERROR_CANCELLED, "the machine shuts down");
    } else if (trial->qmp == NULL && !vm_process_alive(trial->folder->directory)) {
        vm_last_words(trial->folder->directory, words, sizeof(words));
        (void)ppn_fail(&trial->failure, PPN_ERROR_IO, "QEMU ended%s%s", words[0] ? ": " : "",
                       words);
    } else if (ppn_due(ppn_after(trial->heard, ppn_seconds(SILENT_S)), now_of(trial))) {
        (void)ppn_fail(&trial->failure, PPN_ERROR_TIMEOUT, "QEMU does not answer");
    }
}

static void look(void *context)
{
    struct vm_trial *trial = context;
    if (trial->failure.code == PPN_OK)
        check_qemu(trial);
    if (vm_proof_decided(&trial->proof) || trial->failure.code != PPN_OK) {
        struct vm_proof proof = trial->proof;
        struct ppn_failure failure = trial->failure;
        bool decided = vm_proof_decided(&proof);
        trial->done(trial->context, decided ? &proof : NULL, decided ? NULL : &failure);
        return;
    }
    if (trial->qmp == NULL)
        connect_qemu(trial);
    else if (vm_qmp_negotiated(trial->qmp))
        vm_qmp_disk_counters(trial->qmp);
    os_timer_after(&trial->timer, ppn_ms(SAMPLE_MS));
}

static enum ppn_error launch(const struct vm_arrival *arrival, struct ppn_failure *failure)
{
    struct vm_host *host = arrival->script.host;
    struct os_child *child = NULL;
    struct vm_launch what = {.loop = host->loop,
                             .directory = arrival->script.directory,
                             .record = &arrival->expected.record,
                             .program = host->program,
                             .cpu = host->cpu,
                             .best_cpu = host->best_cpu,
                             .tap_fd = -1,
                             .lan_fd = -1,
                             .uid = vm_host_uid(host, arrival->expected.record.slot)};
    enum ppn_error error = vm_host_launch(host, &what, &child, failure);
    if (error == PPN_OK)
        os_child_abandon(child);
    return error;
}

enum ppn_error vm_trial_begin(struct vm_arrival *arrival, bool reports, vm_trial_fn *done,
                              void *context, struct vm_trial **out, struct ppn_failure *failure)
{
    struct os_loop *loop = arrival->script.host->loop;
    struct vm_trial *trial = calloc(1, sizeof(*trial));
    if (trial == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    *trial = (struct vm_trial){
        .folder = &arrival->script,
        .log = vm_host_log_folder(arrival->script.host, &arrival->expected.record,
                                  arrival->script.directory),
        .proof = vm_proof_begin(os_now(loop), arrival->expected.record.kvm, reports),
        .directory_fd = open(arrival->script.directory, O_PATH | O_DIRECTORY | O_CLOEXEC),
        .heard = os_now(loop),
        .done = done,
        .context = context};
    enum ppn_error error = trial->directory_fd < 0
                               ? ppn_fail(failure, os_errno(errno), "its folder cannot be opened")
                               : launch(arrival, failure);
    os_timer_init(&trial->timer, loop, look, trial);
    if (error != PPN_OK) {
        vm_trial_close(trial);
        return error;
    }
    os_timer_after(&trial->timer, ppn_ms(0));
    *out = trial;
    return PPN_OK;
}

void vm_trial_close(struct vm_trial *trial)
{
    if (trial == NULL)
        return;
    os_timer_stop(&trial->timer);
    vm_qmp_close(trial->qmp);
    if (trial->directory_fd >= 0)
        close(trial->directory_fd);
    free(trial);
}
