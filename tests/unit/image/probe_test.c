// SPDX-License-Identifier: ISC

/* How the store runs qemu-img, and what it says when that fails for reasons of the node. */

#include <criterion/criterion.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/image/image_store.h"
#include "lib/os/os_child.h"
#include "lib/os/os_file.h"
#include "lib/os/os_loop.h"

enum { FILE_MAX = 1 << 20, ARGUMENTS_MAX = 32 };

static char state[] = "/tmp/ppn-probe-test.XXXXXX", module[64];
static struct os_loop *loop;
static struct image_store *store;
static struct ppn_failure failure;
static uint8_t *disk;
static size_t disk_size;
static bool done;

static unsigned runs, spoiled_run;
static struct os_child_result spoiled;
static bool could_write, could_open;

typedef enum ppn_error run_fn(const struct os_child_config *config, struct os_child_result *result,
                              struct ppn_failure *why);
run_fn real_run __asm__("__real_os_child_run_sync");
run_fn watched_run __asm__("__wrap_os_child_run_sync");

/* Runs the same command on a file that everybody may read. */
static bool opens_other_file(struct os_child_config config)
{
    const char *argv[ARGUMENTS_MAX] = {0};
    struct os_child_result result;
    char other[64];
    size_t count = 0;
    for (; config.argv[count] != NULL; count++)
        argv[count] = config.argv[count];
    (void)snprintf(other, sizeof(other), "%s/disk", state);
    argv[count - 1] = other;
    config.argv = argv;
    bool opens = real_run(&config, &result, NULL) != PPN_OK || os_child_ok(&result);
    os_child_result_free(&result);
    return opens;
}

enum ppn_error watched_run(const struct os_child_config *config, struct os_child_result *result,
                           struct ppn_failure *why)
{
    if (++runs == spoiled_run) {
        *result = spoiled;
        return PPN_OK;
    }
    could_write |= (fcntl(config->fds[0].fd, F_GETFL) & O_ACCMODE) != O_RDONLY;
    if (runs == 1 && spoiled_run == 0)
        could_open = opens_other_file(*config);
    return real_run(config, result, why);
}

/* In the state folder; $1 is the module of the build. */
static void shell(const char *command)
{
    const char *const argv[] = {"sh", "-c", command, "sh", PPN_CONFINE, NULL};
    struct os_child_config config = {.argv = argv, .directory = state, .timeout = ppn_seconds(300)};
    struct os_child_result result;
    cr_assert(real_run(&config, &result, NULL) == PPN_OK && os_child_ok(&result), "%s", command);
    os_child_result_free(&result);
}

static void reopen(void)
{
    image_store_close(store);
    cr_assert_eq(image_store_open(loop, module, state, &store, &failure), PPN_OK);
}

/* The disk ends inside the sector of a compressed cluster, so that qemu-img must unpack it. */
static void set_up(void)
{
    char path[64];
    cr_assert_not_null(mkdtemp(state));
    shell("cp \"$1\" module && qemu-img create -q -f qcow2 disk 1M && "
          "seq 20000 >data && qemu-io -c 'write -q -c -s data 64k 64k' disk && chmod -R a+rX .");
    (void)snprintf(module, sizeof(module), "%s/module", state);
    (void)snprintf(path, sizeof(path), "%s/disk", state);
    cr_assert_eq(os_file_read(path, FILE_MAX, &disk, &disk_size, &failure), PPN_OK);
    cr_assert_eq(os_loop_open(&loop, &failure), PPN_OK);
    reopen();
}

static void tear_down(void)
{
    image_store_close(store);
    os_loop_close(loop);
    free(disk);
    (void)!os_directory_remove("/tmp", state + strlen("/tmp/"), NULL);
}

TestSuite(probe, .init = set_up, .fini = tear_down);

static void on_done(void *context, const struct image *image, const struct ppn_failure *why)
{
    (void)context;
    failure = image ? (struct ppn_failure){0} : *why;
    done = true;
}

static enum ppn_error import(void)
{
    struct image_import *handle;
    cr_assert_eq(image_import_begin(store, "disk", disk_size, &handle, &failure), PPN_OK);
    image_import_set_options(handle, &(struct image_import_options){.boot_unchecked = true});
    cr_assert_eq(image_import_write(handle, ppn_slice(disk, disk_size), &failure), PPN_OK);
    runs = 0;
    done = false;
    image_import_finish(handle, on_done, NULL);
    while (!done)
        os_loop_turn(loop);
    return failure.code;
}

Test(probe, qemu_img_can_open_no_file_and_cannot_change_the_image)
{
    cr_assert_eq(import(), PPN_OK, "%s", failure.text);
    cr_expect_gt(runs, 0);
    cr_expect(!could_open);
    cr_expect(!could_write);
}

Test(probe, a_running_daemon_keeps_its_module_and_a_bad_one_is_not_blamed_on_the_image)
{
    shell("echo other >new && chmod a+r new && mv new module");
    cr_expect_eq(import(), PPN_OK, "%s", failure.text);
    reopen();
    cr_expect_eq(import(), PPN_ERROR_IO);
    cr_expect(strstr(failure.text, "does not work on this node"), "%s", failure.text);
    shell("rm module");
    reopen();
    cr_expect_eq(import(), PPN_ERROR_IO);
    cr_expect(strstr(failure.text, "install PPN again"), "%s", failure.text);
    cr_expect_not_null(image_store_find(store, "disk"));
}

Test(probe, a_time_out_or_a_kill_is_no_cut_off_image)
{
    for (spoiled_run = 1; spoiled_run <= 3; spoiled_run++) {
        spoiled = (struct os_child_result){.error = PPN_ERROR_TIMEOUT, .exit_code = -1};
        cr_expect_eq(import(), PPN_ERROR_TIMEOUT, "run %u: %s", spoiled_run, failure.text);
        spoiled = (struct os_child_result){.signal = SIGKILL, .exit_code = -1};
        cr_expect_eq(import(), PPN_ERROR_IO, "run %u: %s", spoiled_run, failure.text);
    }
}
