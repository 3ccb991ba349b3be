// SPDX-License-Identifier: ISC
#include "vm/arrival/vm_test_boot.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/base/number.h"
#include "lib/model/disk.h"
#include "lib/model/disk_layout.h"
#include "vm/arrival/vm_arrival_internal.h"
#include "vm/host/space/vm_thin.h"
#include "vm/host/state/vm_encrypted.h"
#include "vm/qemu/vm_log.h"

#define SPACE_MAX (UINT64_C(2) << 30)

enum {
    SAMPLE_MS = 1000,
    SILENT_S = 120, /* how long QEMU itself may take to answer */
    SPACE_SHARE = 16,
    /* The verdict's clock runs this many times slower during a wait. It never stops, so that every
     * test ends. */
    WAIT_DISCOUNT = 64,
    GUEST_TIMEOUT_MS = 30000 /* waits of this length can make a healthy guest give up */
};

struct vm_test_boot {
    const struct vm_script *folder; /* the arrival's host, id and directory */
    struct vm_log_folder log;
    struct vm_boot_verdict verdict;
    struct ppn_failure failure;
    struct vm_qmp *qmp;
    int directory_fd;
    uint64_t log_boot; /* where the current boot begins in the console's log */
    struct ppn_instant heard;
    struct os_timer timer;
    struct vm_test_boot_config config;
    struct ppn_instant clock, sampled; /* the verdict's time and the real time at the last sample */
    int64_t lag_ms; /* rises while the guest waits for its disk, and falls while it does not */
    bool starved;   /* lag_ms has reached GUEST_TIMEOUT_MS */
};

uint64_t vm_test_boot_space(uint64_t disk_bytes)
{
    return ppn_min(disk_bytes / SPACE_SHARE, SPACE_MAX);
}

/* The host reserves the part of an arrival's disk that is not marked as used. */
void vm_test_boot_reserve(struct vm_arrival *arrival)
{
    uint64_t disk_bytes = ppn_disks_total_bytes(&arrival->expected.record.config.demand);

    arrival->expected.record.want_running = true;
    arrival->expected.disk_unreserved_bytes = disk_bytes - vm_test_boot_space(disk_bytes);
}

static struct ppn_instant now_of(const struct vm_test_boot *test)
{
    return test->clock;
}

static void advance_clock(struct vm_test_boot *test)
{
    struct ppn_instant now = os_now(test->folder->loop);
    int64_t passed_ms = ppn_to_ms(ppn_between(test->sampled, now));
    bool waits = test->config.waits_for_disk(test->config.context);

    test->sampled = now;
    test->clock = ppn_after(test->clock, ppn_ms(waits ? passed_ms / WAIT_DISCOUNT : passed_ms));

    /* Before its first read, the guest has no timeouts running. */
    if (waits && test->verdict.boot.progress > 0)
        test->lag_ms += passed_ms;
    else
        test->lag_ms = test->lag_ms > passed_ms ? test->lag_ms - passed_ms : 0;
    test->starved |= test->lag_ms >= GUEST_TIMEOUT_MS;
}

static void on_running(void *)
{
}

static void on_hardware(void *, const struct ppn_vm_hardware *)
{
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

static void on_ready(void *context, [[maybe_unused]] bool errors)
{
    struct vm_test_boot *test = context;
    vm_boot_verdict_ready(&test->verdict, now_of(test));
}

static void on_app(void *context, const struct vm_app_report *report)
{
    struct vm_test_boot *test = context;
    if (report->ok)
        vm_boot_verdict_app_ok(&test->verdict, now_of(test));
}

size_t vm_test_boot_console(const struct vm_test_boot *test,
                            uint8_t text[static VM_BOOT_CONSOLE_BYTES])
{
    const size_t capacity = VM_BOOT_CONSOLE_BYTES;
    uint64_t end = vm_log_end(test->log.path, 0), next = 0;
    uint64_t from = end > test->log_boot + capacity ? end - capacity : test->log_boot;
    size_t size = 0;

    return vm_log_read(test->log.path, 0, from, text, capacity, &size, &next) == PPN_OK ? size : 0;
}

static void on_counters(void *context, uint64_t read_bytes, uint64_t written_bytes)
{
    static uint8_t text[VM_BOOT_CONSOLE_BYTES];
    struct vm_test_boot *test = context;
    uint64_t end = vm_log_end(test->log.path, 0);
    size_t size = vm_test_boot_console(test, text);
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
    vm_socket_path(test->directory_fd, VM_MONITOR_SOCKET, path);
    ppn_request_id_text(&test->folder->scope->id, uuid);
    (void)!vm_qmp_open(test->folder->loop, path, uuid, &handler, test, &test->qmp, NULL);
}

/* A guest may write more than was set aside, but the disk's reserve is for the real VMs. */
static bool is_disk_full(const struct vm_test_boot *test)
{
    const struct vm_scope *scope = test->folder->scope;

    return ppn_disk_allowance(PPN_WORK_IMPORT, vm_host_disk_figures(scope->host, &scope->id)) == 0;
}

static void check_qemu(struct vm_test_boot *test)
{
    char words[PPN_REASON_MAX + 1];
    if (test->folder->scope->host->off) {
        (void)ppn_fail(&test->failure, PPN_ERROR_CANCELLED, "the machine is shutting down");
    } else if (is_disk_full(test)) {
        on_paused(test, "", true);
    } else if (test->qmp == NULL && !vm_process_alive(test->folder->directory)) {
        vm_last_words(test->folder->directory, words, sizeof(words));
        (void)ppn_fail(&test->failure, PPN_ERROR_IO, "QEMU ended%s%s", words[0] ? ": " : "", words);
    } else if (ppn_due(ppn_after(test->heard, ppn_seconds(SILENT_S)), now_of(test))) {
        (void)ppn_fail(&test->failure, PPN_ERROR_TIMEOUT, "QEMU does not answer");
    }
}

static void poll_guest(void *context)
{
    struct vm_test_boot *test = context;
    advance_clock(test);
    if (test->failure.code == PPN_OK)
        check_qemu(test);

    if (test->starved && test->verdict.failure != NULL) {
        (void)ppn_fail(&test->failure, PPN_ERROR_TIMEOUT,
                       "%s, possibly because the destination is too slow", test->verdict.failure);
        test->verdict.failure = NULL;
    }

    if (vm_boot_verdict_decided(&test->verdict) || test->failure.code != PPN_OK) {
        struct vm_boot_verdict verdict = test->verdict;
        struct ppn_failure failure = test->failure;
        bool decided = vm_boot_verdict_decided(&verdict);
        test->config.done(test->config.context, decided ? &verdict : NULL,
                          decided ? NULL : &failure);
        return;
    }
    if (test->qmp == NULL)
        connect_qemu(test);
    else if (vm_qmp_negotiated(test->qmp))
        vm_qmp_disk_counters(test->qmp);
    os_timer_after(&test->timer, ppn_ms(SAMPLE_MS));
}

/* The overlay has the size of the backup. */
static uint64_t overlay_bytes(const struct vm_arrival *arrival)
{
    uint8_t header[VM_LAYER_HEADER];
    uint64_t bytes = 0;
    int fd = -1;
    if (os_file_open_beneath(arrival->script.directory, vm_layer(0).file, O_RDONLY, 0, &fd, NULL))
        return 0;

    ssize_t size = pread(fd, header, sizeof(header), 0);
    os_close(&fd);
    return size > 0 && !vm_layer_check(ppn_slice(header, (size_t)size), &bytes, NULL) ? bytes : 0;
}

static enum ppn_error launch(const struct vm_arrival *arrival, int nbd_fd,
                             struct ppn_failure *failure)
{
    struct vm_host *host = arrival->scope.host;
    struct os_child *child = NULL;
    struct vm_image image;
    struct vm_record record = arrival->expected.record;
    record.status.devices = record.config.demand.devices;
    struct vm_launch what = {.loop = host->loop,
                             .directory = arrival->script.directory,
                             .record = &record,
                             .image = &image,
                             .program = host->program,
                             .cpu = host->cpu,
                             .best_cpu = host->best_cpu,
                             .cpu_machine = host->cpu_machine,
                             .nbd_fd = nbd_fd,
                             .nbd_bytes = overlay_bytes(arrival),
                             .tap_fd = -1,
                             .lan_fd = -1,
                             .uid = vm_host_uid(host, arrival->expected.record.slot)};
    if (!vm_host_image(host, what.record, &image))
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND, "its base image is not on this machine");

    enum ppn_error error = vm_host_launch(host, &what, &child, failure);
    if (error == PPN_OK)
        os_child_abandon(child);
    return error;
}

enum ppn_error vm_test_boot_begin(struct vm_arrival *arrival,
                                  const struct vm_test_boot_config *config,
                                  struct vm_test_boot **out, struct ppn_failure *failure)
{
    struct os_loop *loop = arrival->script.loop;
    struct vm_test_boot *test = calloc(1, sizeof(*test));
    if (test == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    *test = (struct vm_test_boot){
        .folder = &arrival->script,
        .log = vm_host_log_folder(arrival->scope.host, &arrival->expected.record,
                                  arrival->script.directory),
        .verdict =
            vm_boot_verdict_begin(os_now(loop), arrival->expected.record.kvm, config->reports),
        .directory_fd = open(arrival->script.directory, O_PATH | O_DIRECTORY | O_CLOEXEC),
        .heard = os_now(loop),
        .clock = os_now(loop),
        .sampled = os_now(loop),
        .config = *config};
    test->verdict.app = arrival->expected.record.config.demand.app.name[0] != '\0';
    enum ppn_error error = test->directory_fd < 0
                               ? ppn_fail(failure, os_errno(errno), "its folder cannot be opened")
                               : launch(arrival, config->nbd_fd, failure);
    os_timer_init(&test->timer, loop, poll_guest, test);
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
