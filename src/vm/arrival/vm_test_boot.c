// SPDX-License-Identifier: ISC
#include "vm/arrival/vm_test_boot.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "vm/arrival/vm_arrival_internal.h"
#include "vm/host/vm_encrypted.h"
#include "vm/qemu/vm_log.h"

enum { SAMPLE_MS = 1000, SILENT_S = 120 /* for QEMU to answer, not its guest */ };

struct vm_test_boot {
    const struct vm_script *folder; /* the arrival's host, id and directory */
    struct vm_log_folder log;
    struct vm_boot_verdict verdict;
    struct ppn_failure failure;
    struct vm_qmp *qmp;
    int directory_fd;
    uint64_t log_boot; /* where the present boot begins in the console's log */
    struct ppn_instant heard;
    struct os_timer timer;
    vm_test_boot_fn *done;
    void *context;
};

void vm_test_boot_reserve(struct vm_arrival *arrival)
{
    arrival->expected.record.want_running = true;
}

static struct ppn_instant now_of(const struct vm_test_boot *test)
{
    return os_now(test->folder->loop);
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
    struct vm_test_boot *test = context;
    (void)ppn_fail(&test->failure, disk_full ? PPN_ERROR_NO_SPACE : PPN_ERROR_IO, "%s",
                   disk_full ? "the disk of the machine is full" : why);
}

static void on_begun(void *context)
{
    struct vm_test_boot *test = context;
    test->verdict.reports = true;
    vm_boot_reach(&test->verdict.boot, VM_BOOT_SYSTEM);
}

static void on_ready(void *context, bool errors)
{
    struct vm_test_boot *test = context;
    (void)errors;
    vm_boot_verdict_ready(&test->verdict, now_of(test));
}

static void on_app(void *context, const struct vm_app_report *report)
{
    struct vm_test_boot *test = context;
    if (report->ok)
        vm_boot_verdict_app_ok(&test->verdict, now_of(test));
}

static void on_counters(void *context, uint64_t read_bytes, uint64_t written_bytes)
{
    static uint8_t text[VM_BOOT_CONSOLE_BYTES];
    struct vm_test_boot *test = context;
    const char *directory = test->log.path;
    uint64_t end = vm_log_end(directory, 0), next = 0;
    uint64_t from = end > test->log_boot + sizeof(text) ? end - sizeof(text) : test->log_boot;
    size_t size = 0;
    if (vm_log_read(directory, 0, from, text, sizeof(text), &size, &next) != PPN_OK)
        size = 0;
    test->heard = now_of(test);
    vm_boot_verdict_sample(&test->verdict, test->heard,
                           &(struct vm_boot_sample){.read_bytes = read_bytes,
                                                    .written_bytes = written_bytes,
                                                    .console_bytes = end,
                                                    .console = ppn_slice(text, size)});
}

static void on_guest_off(void *context)
{
    struct vm_test_boot *test = context;
    if (!vm_boot_verdict_decided(&test->verdict))
        test->verdict.failure = "it switches itself off";
}

static void on_guest_reset(void *context)
{
    struct vm_test_boot *test = context;
    test->log_boot = vm_log_end(test->log.path, 0);
    vm_boot_reset(&test->verdict.boot, now_of(test));
}

static void on_lost(void *context)
{
    ((struct vm_test_boot *)context)->qmp = NULL;
}

static void connect_qemu(struct vm_test_boot *test)
{
    static const struct vm_qmp_handler handler = {.on_running = on_running,
                                                  .on_paused = on_paused,
                                                  .on_begun = on_begun,
                                                  .on_ready = on_ready,
                                                  .on_app = on_app,
                                                  .on_hardware = on_hardware,
                                                  .on_disk_counters = on_counters,
                                                  .on_guest_off = on_guest_off,
                                                  .on_guest_reset = on_guest_reset,
                                                  .on_lost = on_lost};
    char path[VM_SOCKET_PATH], uuid[PPN_UUID_TEXT];
    vm_socket_path(test->directory_fd, "qmp.sock", path);
    ppn_request_id_text(&test->folder->scope->id, uuid);
    (void)!vm_qmp_open(test->folder->loop, path, uuid, &handler, test, &test->qmp, NULL);
}

static void check_qemu(struct vm_test_boot *test)
{
    char words[PPN_REASON_MAX + 1];
    if (test->folder->scope->host->off) {
        (void)ppn_fail(&test->failure, PPN_ERROR_CANCELLED, "the machine shuts down");
    } else if (test->qmp == NULL && !vm_process_alive(test->folder->directory)) {
        vm_last_words(test->folder->directory, words, sizeof(words));
        (void)ppn_fail(&test->failure, PPN_ERROR_IO, "QEMU ended%s%s", words[0] ? ": " : "", words);
    } else if (ppn_due(ppn_after(test->heard, ppn_seconds(SILENT_S)), now_of(test))) {
        (void)ppn_fail(&test->failure, PPN_ERROR_TIMEOUT, "QEMU does not answer");
    }
}

static void look(void *context)
{
    struct vm_test_boot *test = context;
    if (test->failure.code == PPN_OK)
        check_qemu(test);
    if (vm_boot_verdict_decided(&test->verdict) || test->failure.code != PPN_OK) {
        struct vm_boot_verdict verdict = test->verdict;
        struct ppn_failure failure = test->failure;
        bool decided = vm_boot_verdict_decided(&verdict);
        test->done(test->context, decided ? &verdict : NULL, decided ? NULL : &failure);
        return;
    }
    if (test->qmp == NULL)
        connect_qemu(test);
    else if (vm_qmp_negotiated(test->qmp))
        vm_qmp_disk_counters(test->qmp);
    os_timer_after(&test->timer, ppn_ms(SAMPLE_MS));
}

static enum ppn_error launch(const struct vm_arrival *arrival, struct ppn_failure *failure)
{
    struct vm_host *host = arrival->scope.host;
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

enum ppn_error vm_test_boot_begin(struct vm_arrival *arrival, bool reports, vm_test_boot_fn *done,
                                  void *context, struct vm_test_boot **out,
                                  struct ppn_failure *failure)
{
    struct os_loop *loop = arrival->script.loop;
    struct vm_test_boot *test = calloc(1, sizeof(*test));
    if (test == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    *test = (struct vm_test_boot){
        .folder = &arrival->script,
        .log = vm_host_log_folder(arrival->scope.host, &arrival->expected.record,
                                  arrival->script.directory),
        .verdict = vm_boot_verdict_begin(os_now(loop), arrival->expected.record.kvm, reports),
        .directory_fd = open(arrival->script.directory, O_PATH | O_DIRECTORY | O_CLOEXEC),
        .heard = os_now(loop),
        .done = done,
        .context = context};
    test->verdict.app = arrival->expected.record.config.demand.app.name[0] != '\0';
    enum ppn_error error = test->directory_fd < 0
                               ? ppn_fail(failure, os_errno(errno), "its folder cannot be opened")
                               : launch(arrival, failure);
    os_timer_init(&test->timer, loop, look, test);
    if (error != PPN_OK) {
        vm_test_boot_close(test);
        return error;
    }
    os_timer_after(&test->timer, ppn_ms(0));
    *out = test;
    return PPN_OK;
}

void vm_test_boot_close(struct vm_test_boot *test)
{
    if (test == NULL)
        return;
    os_timer_stop(&test->timer);
    vm_qmp_close(test->qmp);
    if (test->directory_fd >= 0)
        close(test->directory_fd);
    free(test);
}
