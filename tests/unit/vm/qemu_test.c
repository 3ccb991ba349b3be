// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/os/os_child.h"
#include "lib/os/os_file.h"
#include "lib/os/os_stream.h"
#include "vm/job/vm_script.h"
#include "vm/qemu/vm_launch.h"
#include "vm/qemu/vm_qmp.h"
#include "vm/qemu/vm_qmp_call.h"
#include "vm/qemu/vm_qmp_internal.h"

/* QMP calls and vm_img with the real programs. QEMU has no machine. */

static char folder[] = "/tmp/ppn-qemu-test-XXXXXX", path[OS_PATH_MAX];
static struct os_loop *loop;
static struct os_child *qemu;
static struct vm_qmp *qmp;
static struct vm_qmp_call call;
static bool came;
static struct ppn_failure outcome;

static void set_up(void)
{
    cr_assert(mkdtemp(folder));
    cr_assert_eq(os_loop_open(&loop, NULL), PPN_OK);
}

static void tear_down(void)
{
    vm_qmp_close(qmp);
    os_child_kill(qemu);
    os_loop_close(loop);
    (void)!os_directory_remove("/tmp", folder + strlen("/tmp/"), NULL);
}

TestSuite(qemu, .init = set_up, .fini = tear_down);

static const char *file(const char *name)
{
    (void)snprintf(path, sizeof(path), "%s/%s", folder, name);
    return path;
}

static void on_done(void *context, const struct ppn_failure *failure)
{
    (void)context;
    outcome = failure ? *failure : (struct ppn_failure){0};
    came = true;
}

static enum ppn_error await(void)
{
    for (came = false; !came;)
        os_loop_turn(loop);
    return outcome.code;
}

static void on_negotiated(void *context)
{
    on_done(context, NULL);
}

static void on_lost(void *context)
{
    (void)context;
    qmp = NULL;
}

static void on_reply(void *context, json_t *result, const struct ppn_failure *failure)
{
    cr_assert(!result != !failure);
    on_done(context, failure);
}

static void start_qemu(void)
{
    static const struct vm_qmp_handler bare = {.on_negotiated = on_negotiated, .on_lost = on_lost};
    const char *const argv[] = {"qemu-system-x86_64",
                                "-M",
                                "none",
                                "-nodefaults",
                                "-display",
                                "none",
                                "-chardev",
                                "socket,id=q,fd=3,server=on,wait=off",
                                "-qmp",
                                "chardev:q",
                                NULL};
    struct os_child_config config = {.argv = argv, .fd_count = 1, .ends_with_us = true};
    config.fds[0].child_fd = 3;
    cr_assert_eq(os_listen_unix(file("qmp"), 0600, (gid_t)-1, &config.fds[0].fd, NULL), PPN_OK);
    if (os_child_spawn(loop, &config, NULL, NULL, &qemu, NULL) == PPN_ERROR_NOT_FOUND)
        cr_skip_test("QEMU is not installed");
    close(config.fds[0].fd);
    cr_assert_eq(vm_qmp_open(loop, path, "", &bare, NULL, &qmp, NULL), PPN_OK);
    (void)await();
}

static enum ppn_error execute(const char *name, const char *arguments, int fd, int64_t timeout_ms)
{
    vm_qmp_execute(&call, loop, qmp,
                   &(struct vm_qmp_command){.name = name,
                                            .arguments = json_loads(arguments, 0, NULL),
                                            .fd = fd,
                                            .timeout = ppn_ms(timeout_ms),
                                            .patient = true,
                                            .done = on_reply});
    return await();
}

Test(qemu, a_descriptor_an_error_a_time_out_and_the_end)
{
    start_qemu();
    int fd = open("/dev/null", O_RDONLY | O_CLOEXEC);
    cr_expect_eq(execute("getfd", "{\"fdname\":\"f\"}", 0, 0), PPN_ERROR_REFUSED);
    cr_expect_eq(execute("getfd", "{\"fdname\":\"f\"}", fd, 0), PPN_OK, "%s", outcome.text);
    close(fd);
    os_child_signal(qemu, SIGSTOP);
    cr_expect_eq(execute("no-such-command", "{}", 0, 50), PPN_ERROR_TIMEOUT);
    os_child_signal(qemu, SIGCONT);
    cr_expect_eq(execute("closefd", "{\"fdname\":\"f\"}", 0, 0), PPN_OK, "the late answer counts");
    os_child_kill(qemu);
    qemu = NULL;
    cr_expect_eq(execute("query-status", "{}", 0, 0), PPN_ERROR_CLOSED);
    cr_expect_eq(execute("query-status", "{}", 0, 0), PPN_ERROR_CLOSED);
}

/* One write of 2 MiB is split into 32 requests, of which ten pass in a second. */
Test(qemu, a_command_may_take_long_while_qemu_makes_progress)
{
    static const char limit[] =
        "{\"qom-type\":\"throttle-group\",\"id\":\"limit\",\"limits\":{\"iops-total\":10}}";
    static const char slow_write[] = "{\"command-line\":\"qemu-io slow \\\"write 0 2M\\\"\"}";
    char node[OS_PATH_MAX + 256];

    start_qemu();
    vm_qmp_set_process(qmp, os_child_pid(qemu));
    int fd = creat(file("slow"), 0600);
    cr_assert(ftruncate(fd, 2 << 20) == 0 && close(fd) == 0);
    (void)snprintf(node, sizeof(node),
                   "{\"driver\":\"blkdebug\",\"node-name\":\"slow\",\"max-transfer\":65536,"
                   "\"image\":{\"driver\":\"throttle\",\"throttle-group\":\"limit\","
                   "\"file\":{\"driver\":\"file\",\"filename\":\"%s\"}}}",
                   file("slow"));
    cr_assert_eq(execute("object-add", limit, 0, 0), PPN_OK, "%s", outcome.text);
    cr_assert_eq(execute("blockdev-add", node, 0, 0), PPN_OK, "%s", outcome.text);

    struct ppn_instant earliest = ppn_after(os_now(loop), ppn_seconds(2));
    cr_expect_eq(execute("human-monitor-command", slow_write, 0, 1500), PPN_OK);
    cr_expect(ppn_due(earliest, os_now(loop)), "the write was not slow");

    os_child_signal(qemu, SIGSTOP);
    cr_expect_eq(execute("query-status", "{}", 0, 50), PPN_ERROR_TIMEOUT);
}

/* Acts as a QEMU that greets the next connection, and returns its end of that connection. */
static int greet(int listener)
{
    static const char greeting[] = "{\"QMP\": {\"capabilities\": []}}\r\n";
    int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
    cr_assert_geq(fd, 0);
    cr_assert_not(os_timer_armed(&qmp->reconnect), "a QEMU may take long to start");
    cr_assert_gt(write(fd, greeting, strlen(greeting)), 0);
    while (!os_timer_armed(&qmp->reconnect))
        os_loop_turn(loop);
    return fd;
}

static int open_mock(void)
{
    static const struct vm_qmp_handler bare = {.on_negotiated = on_negotiated, .on_lost = on_lost};
    int listener = -1;
    cr_assert_eq(os_listen_unix(file("qmp"), 0600, (gid_t)-1, &listener, NULL), PPN_OK);
    cr_assert_eq(vm_qmp_open(loop, path, "", &bare, NULL, &qmp, NULL), PPN_OK);
    return listener;
}

static void time_out_negotiation(void)
{
    os_timer_after(&qmp->reconnect, ppn_ms(0));
    while (qmp && os_timer_armed(&qmp->reconnect))
        os_loop_turn(loop);
}

Test(qemu, a_monitor_that_greets_and_never_reads_is_connected_again)
{
    static const char reply[] = "{\"return\": {}, \"id\": 1}\r\n";
    char heard[128] = "";
    int listener = open_mock(), deaf = greet(listener);
    cr_assert_eq(unlink(path), 0);
    time_out_negotiation();
    cr_assert_eq(send(deaf, "\n", 1, MSG_NOSIGNAL), -1, "QEMU serves one connection at a time");
    int second = greet(listener);
    cr_assert_gt(read(second, heard, sizeof(heard) - 1), 0);
    cr_assert(strstr(heard, "qmp_capabilities"));
    cr_assert_gt(write(second, reply, strlen(reply)), 0);
    (void)await();
    cr_expect(vm_qmp_negotiated(qmp) && !os_timer_armed(&qmp->reconnect));
    close(second);
    close(deaf);
    close(listener);
}

Test(qemu, a_monitor_that_takes_no_second_connection_is_lost)
{
    int listener = open_mock(), deaf = greet(listener);
    close(listener);
    time_out_negotiation();
    cr_expect_null(qmp);
    close(deaf);
}

static enum ppn_error await_job(enum vm_qmp_job_goal goal)
{
    static struct vm_qmp_job job;
    vm_qmp_job_await(&job, loop, qmp,
                     &(struct vm_qmp_job_wait){.id = "m", .goal = goal, .done = on_done});
    return await();
}

Test(qemu, a_mirror_gets_ready_ends_and_is_dismissed)
{
    start_qemu();
    cr_assert_eq(
        execute(
            "blockdev-add",
            "{\"driver\":\"null-co\",\"node-name\":\"a\",\"size\":1048576,\"read-zeroes\":true}", 0,
            0),
        PPN_OK);
    cr_assert_eq(execute("blockdev-add",
                         "{\"driver\":\"null-co\",\"node-name\":\"b\",\"size\":1048576}", 0, 0),
                 PPN_OK);
    cr_assert_eq(execute("blockdev-mirror",
                         "{\"job-id\":\"m\",\"device\":\"a\",\"target\":\"b\",\"sync\":\"full\","
                         "\"auto-dismiss\":false}",
                         0, 0),
                 PPN_OK);
    cr_expect_eq(await_job(VM_QMP_JOB_READY), PPN_OK);
    cr_assert_eq(execute("block-job-cancel", "{\"device\":\"m\"}", 0, 0), PPN_OK);
    cr_expect_eq(await_job(VM_QMP_JOB_CONCLUDED), PPN_OK);
    cr_expect_eq(await_job(VM_QMP_JOB_CONCLUDED), PPN_ERROR_NOT_FOUND);
}

/* Starts a backup that waits for its end. With an `error`, its target fails each request. */
static void start_backup(int error)
{
    char target[512];
    (void)snprintf(target, sizeof(target),
                   "{\"driver\":\"blkdebug\",\"node-name\":\"b\",\"image\":{\"driver\":\"null-co\","
                   "\"size\":1048576},\"inject-error\":[{\"event\":\"none\","
                   "\"errno\":%d}]}",
                   error);
    start_qemu();
    cr_assert_eq(
        execute(
            "blockdev-add",
            "{\"driver\":\"null-co\",\"node-name\":\"a\",\"size\":1048576,\"read-zeroes\":true}", 0,
            0),
        PPN_OK);
    cr_assert_eq(execute("blockdev-add", target, 0, 0), PPN_OK);
    cr_assert_eq(execute("blockdev-backup",
                         "{\"job-id\":\"m\",\"device\":\"a\",\"target\":\"b\",\"sync\":\"full\","
                         "\"on-target-error\":\"stop\",\"auto-finalize\":false,"
                         "\"auto-dismiss\":false}",
                         0, 0),
                 PPN_OK);
}

Test(qemu, a_job_that_waits_for_its_end_is_finalized)
{
    start_backup(0);
    cr_expect_eq(await_job(VM_QMP_JOB_CONCLUDED), PPN_OK);
    cr_expect_eq(await_job(VM_QMP_JOB_CONCLUDED), PPN_ERROR_NOT_FOUND);
}

Test(qemu, a_job_that_an_error_has_stopped_is_aborted)
{
    start_backup(ENOSPC);
    cr_expect_eq(await_job(VM_QMP_JOB_CONCLUDED), PPN_ERROR_NO_SPACE);
    cr_expect_eq(await_job(VM_QMP_JOB_CONCLUDED), PPN_ERROR_NOT_FOUND);
}

static void create(const char *options)
{
    const char *const argv[] = {"qemu-img", "create", "-u",   "-f", "qcow2",
                                "-o",       options,  "disk", "1M", NULL};
    struct os_child_result result;
    if (os_child_run_sync(&(struct os_child_config){.argv = argv, .directory = folder}, &result,
                          NULL))
        cr_skip_test("qemu-img is not installed");
    cr_assert(os_child_ok(&result), "%s", result.text);
    os_child_result_free(&result);
}

static void on_img(void *context, int exit_code, struct ppn_slice out,
                   const struct ppn_failure *failure)
{
    (void)exit_code;
    (void)out;
    on_done(context, failure);
}

static const char *const check[] = {"check", VM_IMG_DISK, NULL};

static enum ppn_error start(const char *const *arguments)
{
    struct vm_img *img = NULL;
    struct vm_img_config config = {.loop = loop,
                                   .arguments = arguments,
                                   .layers = {{file("disk"), IMAGE_QCOW2, false}},
                                   .layer_count = 1,
                                   .directory = folder,
                                   .done = on_img};
    return vm_img_run(&config, &img, NULL);
}

Test(qemu, qemu_img_needs_the_lock_and_follows_no_name_in_the_header)
{
    create("backing_file=missing,backing_fmt=raw");
    cr_assert_eq(start(check), PPN_OK);
    cr_expect_eq(await(), PPN_OK, "%s", outcome.text);
    cr_expect_not(vm_process_alive(folder));
    int lock = -1;
    cr_assert_eq(os_file_lock(file("lock"), &lock, NULL), PPN_OK);
    cr_expect_eq(start(check), PPN_ERROR_BUSY);
    close(lock);
    create("data_file=other");
    cr_expect_eq(start(check), PPN_ERROR_CORRUPT);
}

Test(qemu, qemu_img_repairs_no_disk_with_bitmaps)
{
    struct vm_img *img = NULL;
    struct vm_img_config config = {.loop = loop,
                                   .arguments = VM_IMG_ARGUMENTS("check", "-rleaks", VM_IMG_DISK),
                                   .layers = {{file("disk"), IMAGE_QCOW2, true}},
                                   .layer_count = 1,
                                   .done = on_img};
    struct vm_img_config add_bitmap = config;
    add_bitmap.arguments = VM_IMG_ARGUMENTS("bitmap", "--add", VM_IMG_DISK, "changes");

    create("compat=1.1");
    cr_assert_eq(vm_img_run(&config, &img, NULL), PPN_OK);
    cr_expect_eq(await(), PPN_OK, "%s", outcome.text);

    cr_assert_eq(vm_img_run(&add_bitmap, &img, NULL), PPN_OK);
    cr_assert_eq(await(), PPN_OK, "%s", outcome.text);
    cr_expect_eq(vm_img_run(&config, &img, NULL), PPN_ERROR_CONFLICT);
}

/* blkdebug fails each flush with ENOSPC. `rebase -u` says so, but exits with 0. */
static void rebase_on_a_full_disk(struct vm_script *script)
{
    char *name =
        vm_img_name(json_pack("{s:s, s:{s:s, s:o, s:[{s:s, s:s, s:i}]}}", "driver", "qcow2", "file",
                              "driver", "blkdebug", "image", vm_img_layer_file(0), "inject-error",
                              "event", "none", "iotype", "flush", "errno", ENOSPC));
    struct vm_img_config config = {.arguments = VM_IMG_ARGUMENTS("rebase", "-u", "-b", "", name),
                                   .layers = {{file("disk"), IMAGE_QCOW2, true}},
                                   .layer_count = 1};
    vm_script_img(script, &config, 0);
    free(name);
}

Test(qemu, a_script_fails_if_qemu_img_could_not_flush)
{
    static vm_script_step *const steps[] = {rebase_on_a_full_disk, NULL};
    static struct vm_script script;
    create("compat=1.1");
    vm_script_init(&script, loop, folder, NULL);
    vm_script_begin(&script, &(struct vm_plan){.steps = steps, .done = on_done});
    cr_expect_eq(await(), PPN_ERROR_NO_SPACE, "%s", outcome.text);
    cr_expect_eq(script.exit_code, 0);
    vm_script_close(&script);
}

static void read_slowly(struct vm_script *script)
{
    static const char disk[] = "json:{\"driver\":\"null-co\",\"latency-ns\":100000000}";
    struct vm_img_config config = {.arguments = VM_IMG_ARGUMENTS("bench", "-d1", "-c40", disk),
                                   .layers = {{file("disk"), IMAGE_QCOW2, true}},
                                   .layer_count = 1,
                                   .timeout = ppn_ms(1500)};
    vm_script_img(script, &config, 0);
}

/* Like the installed daemon, this test does not have the capability to read qemu-img's counters. */
Test(qemu, a_slow_qemu_img_outlasts_its_timeout)
{
    static vm_script_step *const steps[] = {read_slowly, NULL};
    static struct vm_script script;
    struct __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3, 0};
    struct __user_cap_data_struct sets[2];

    cr_assert_eq(syscall(SYS_capget, &header, sets), 0);
    sets[0].effective &= ~(1u << CAP_SYS_PTRACE);
    cr_assert_eq(syscall(SYS_capset, &header, sets), 0);

    create("compat=1.1");
    vm_script_init(&script, loop, folder, NULL);
    vm_script_begin(&script, &(struct vm_plan){.steps = steps, .done = on_done});
    cr_expect_eq(await(), PPN_OK, "%s", outcome.text);
    vm_script_close(&script);
}

Test(qemu, qemu_img_keeps_the_lock_and_ends_with_its_parent, .timeout = 60)
{
    static const char *const for_hours[] = {"bench", "-c", "2000000000", VM_IMG_DISK, NULL};
    int status = 0;
    create("compat=1.1");
    pid_t parent = fork();
    if (parent == 0) {
        if (os_loop_open(&loop, NULL) || start(for_hours))
            _exit(1);
        sleep(1);
        _exit(vm_process_alive(folder) ? 0 : 2);
    }
    cr_assert_eq(waitpid(parent, &status, 0), parent);
    cr_expect_eq(status, 0);
    int lock = open(file("lock"), O_RDONLY | O_CLOEXEC);
    cr_expect_eq(flock(lock, LOCK_EX), 0);
    close(lock);
}
