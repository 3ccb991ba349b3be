// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "../store/store_faults.h"
#include "lib/base/log.h"
#include "daemon/founded.h"
#include "node/pool/identity.h"
#include "node/pool/settings.h"
#include "daemon/rejoin.h"
#include "lib/os/os_file.h"
#include "lib/os/os_loop.h"
#include "lib/os/os_process.h"
#include "lib/store/store.h"
#include "lib/store/store_reserve.h"

/* Each cut of the way to a new identity: the calls that change names, beside those of LMDB. */
int rename(const char *from, const char *to)
{
    return fault_strikes(false) ? -1 : (int)syscall(SYS_renameat2, AT_FDCWD, from, AT_FDCWD, to, 0);
}

int mkdir(const char *path, mode_t mode)
{
    return fault_strikes(false) ? -1 : (int)syscall(SYS_mkdirat, AT_FDCWD, path, mode);
}

int fsync(int fd)
{
    return fault_strikes(true) ? -1 : (int)syscall(SYS_fsync, fd);
}

ssize_t write(int fd, const void *bytes, size_t size)
{
    struct stat status;
    bool is_file = fault.armed && fstat(fd, &status) == 0 && S_ISREG(status.st_mode);
    return is_file && fault_strikes(false) ? -1 : syscall(SYS_write, fd, bytes, size);
}

static bool blocks_wanted; /* a disk that can be full */

int posix_fallocate(int fd, off_t offset, off_t size)
{
    if (fault_strikes(false))
        return fault.number;
    if (blocks_wanted)
        return syscall(SYS_fallocate, fd, 0, offset, size) == 0 ? 0 : errno;
    return ftruncate(fd, offset + size) == 0 ? 0 : errno;
}

static const char disk[] = "what a guest wrote", image[] = "an image";
static const char *root;
static char directory[64], state[80], config[80];
static struct node_options options;
static struct ppn_failure failure;
static struct os_loop *loop;
static struct ppn_node_id old_id;
static uint8_t old_key[32];

static char *at(const char *name)
{
    static char paths[4][160];
    static unsigned next;
    char *path = paths[next++ % 4];
    (void)snprintf(path, sizeof(paths[0]), "%s/%s", state, name);
    return path;
}

static void file(const char *path, const char *text)
{
    cr_assert_eq(os_file_replace(path, ppn_slice(text, strlen(text)), 0600, &failure), PPN_OK, "%s",
                 failure.text);
}

static bool holds(const char *path, const void *bytes, size_t size)
{
    uint8_t *found = NULL;
    size_t found_size = 0;
    bool same = os_file_read(path, 4096, &found, &found_size, NULL) == PPN_OK &&
                found_size == size && memcmp(found, bytes, size) == 0;
    free(found);
    return same;
}

static struct store *open_store(void)
{
    struct store_config store_config = {.directory = state};
    struct store *store;
    cr_assert_eq(store_open(loop, &store_config, &store, &failure), PPN_OK, "%s", failure.text);
    return store;
}

#define VM "vms/0193d5a0-0000-7000-8000-000000000001"

/* A member of "office" with a VM, an image, a label, and `found` in its configuration. */
static void make_node(void)
{
    struct node_identity identity;
    struct wire_settings settings = {.name = "ant", .network_name = "office", .cordoned = true};
    uint8_t *key;
    size_t size;
    (void)snprintf(state, sizeof(state), "%s/state", directory);
    (void)snprintf(config, sizeof(config), "%s/ppn-node.conf", directory);
    cr_assert_eq(os_directory_make(state, 0700, &failure), PPN_OK, "%s", failure.text);
    cr_assert_eq(os_directory_make(at("vms"), 0700, &failure), PPN_OK);
    cr_assert_eq(os_directory_make(at(VM), 0700, &failure), PPN_OK);
    cr_assert_eq(os_directory_make(at("images"), 0700, &failure), PPN_OK);
    file(at(VM "/disk.qcow2"), disk);
    file(at("images/a.qcow2"), image);
    file(config, "# mine\nfound = office\nmemory-reserve = 1G\n");
    cr_assert_eq(node_identity_open(state, &identity, &failure), PPN_OK, "%s", failure.text);
    old_id = identity.id;
    cr_assert_eq(os_file_read(at("keys/node.key"), 64, &key, &size, &failure), PPN_OK);
    memcpy(old_key, key, sizeof(old_key));
    free(key);
    settings.label_count = 1;
    (void)snprintf(settings.labels[0].key, sizeof(settings.labels[0].key), "room");
    (void)snprintf(settings.labels[0].value, sizeof(settings.labels[0].value), "attic");
    memset(settings.network.bytes, 7, sizeof(settings.network.bytes));
    struct store *store = open_store();
    cr_assert_eq(node_settings_write(store, &settings, &failure), PPN_OK);
    store_close(store);
    char *argv[] = {"ppn-node", "--config", config,   "--state-dir",
                    state,      "--rejoin", "--seed", "192.0.2.1:7"};
    cr_assert_eq(node_options_parse(8, argv, &options, &failure), PPN_OK, "%s", failure.text);
}

static void start(void)
{
    /* In memory where possible: a sweep syncs thousands of times. */
    root = access("/dev/shm", W_OK) == 0 ? "/dev/shm" : "/tmp";
    (void)snprintf(directory, sizeof(directory), "%s/ppn-rejoin-XXXXXX", root);
    cr_assert_not_null(mkdtemp(directory));
    ppn_log_level_set(PPN_LOG_ERROR);
    cr_assert_eq(os_loop_open(&loop, &failure), PPN_OK);
}

static void stop(void)
{
    fault.armed = false;
    os_loop_close(loop);
    cr_assert_eq(os_directory_remove(root, directory + strlen(root) + 1, &failure), PPN_OK, "%s",
                 failure.text);
}

TestSuite(rejoin, .init = start, .fini = stop);

static enum ppn_error rejoin(void)
{
    enum ppn_error error = node_founded_rewrite(&options, &failure);
    if (error == PPN_OK)
        error = node_rejoin_begin(state, &failure);
    return error == PPN_OK ? node_rejoin_finish(loop, state, &failure) : error;
}

/* As a daemon starts. */
static struct ppn_node_id started(void)
{
    struct node_identity identity;
    cr_assert_eq(node_rejoin_finish(loop, state, &failure), PPN_OK, "%s", failure.text);
    struct store *store = open_store();
    store_close(store);
    cr_assert_eq(node_identity_open(state, &identity, &failure), PPN_OK, "%s", failure.text);
    return identity.id;
}

static void check_machines(const char *when, int64_t cut)
{
    cr_assert(holds(at(VM "/disk.qcow2"), disk, strlen(disk)), "%s %d: a disk is lost", when,
              (int)cut);
    cr_assert(holds(at("images/a.qcow2"), image, strlen(image)), "%s %d: an image is lost", when,
              (int)cut);
}

static void check_done(const char *when, int64_t cut)
{
    static const char now[] = "# mine\nmemory-reserve = 1G\nseed = 192.0.2.1:7\n";
    struct wire_settings settings;
    struct ppn_node_id id = started();
    check_machines(when, cut);
    cr_assert_not(ppn_node_id_equal(&id, &old_id), "%s %d: the old key is back", when, (int)cut);
    cr_assert(holds(at("old-identity-1/keys/node.key"), old_key, sizeof(old_key)),
              "%s %d: the old key is lost", when, (int)cut);
    cr_assert_not(os_file_exists(at("rejoin")));
    cr_assert_not(os_file_exists(at("old-identity-2")));
    cr_assert(holds(config, now, strlen(now)), "%s %d: the configuration is wrong", when, (int)cut);
    struct store *store = open_store();
    cr_assert_eq(node_settings_read(store, &settings, &failure), PPN_OK);
    store_close(store);
    cr_assert_str_eq(settings.name, "ant");
    cr_assert_eq(settings.label_count, 1, "%s %d: a label is lost", when, (int)cut);
    cr_assert(settings.cordoned);
    cr_assert_str_empty(settings.network_name, "it belongs to no network");
    cr_assert(ppn_hash_is_zero(&settings.network));
}

/* True when the fault struck before the end. */
static bool run_struck(const struct fault *how)
{
    int status;
    pid_t pid = fork();
    if (pid == 0) {
        if (os_loop_open(&loop, &failure) != PPN_OK)
            _exit(3);
        fault = *how;
        enum ppn_error error = rejoin();
        bool struck = fault.at <= 0;
        fault.armed = false;
        _exit(error == PPN_OK && !struck ? 0 : 1);
    }
    cr_assert_eq(waitpid(pid, &status, 0), pid);
    cr_assert(WIFSIGNALED(status) ? WTERMSIG(status) == SIGKILL : WEXITSTATUS(status) < 2);
    return !WIFEXITED(status) || WEXITSTATUS(status) != 0;
}

/* Cut at each call in turn. Then either a daemon starts first, or the owner runs it again at once:
 * of the two sweeps each takes the other half. */
static void sweep(const char *when, int half, struct fault how)
{
    bool struck = true;
    int64_t cut = 1;
    for (; struck; cut++) {
        make_node();
        how.at = cut;
        struck = run_struck(&how);
        check_machines(when, cut);
        bool marked = os_file_exists(at("rejoin")), moved = os_file_exists(at("old-identity-1"));
        if (cut % 2 == half) {
            struct ppn_node_id id = started();
            cr_assert_eq(ppn_node_id_equal(&id, &old_id), !marked && !moved, "%s %d", when,
                         (int)cut);
        }
        /* What is done is done: again would be another new identity. */
        if (!os_file_exists(at("old-identity-1")))
            cr_assert_eq(rejoin(), PPN_OK, "%s %d: %s", when, (int)cut, failure.text);
        check_done(when, cut);
        cr_assert_eq(os_directory_remove(directory, "state", &failure), PPN_OK);
    }
    cr_assert_gt(cut, 25, "the sweep saw the calls");
}

Test(rejoin, killed_at_each_step)
{
    sweep("killed at", 0, (struct fault){.armed = true, .kind = FAULT_KILL});
}

Test(rejoin, the_disk_is_full_from_each_step_on)
{
    sweep("full from", 1,
          (struct fault){.armed = true, .kind = FAULT_ERROR, .number = ENOSPC, .for_ever = true});
}

/* Guests filled it. The reserve is enough; without it nothing is half done. */
Test(rejoin, on_a_disk_that_is_really_full)
{
    static const char filler[4096];
    if (!os_process_is_root() || unshare(CLONE_NEWNS) != 0 ||
        mount("none", "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0 ||
        mount("none", directory, "tmpfs", 0, "size=64m") != 0)
        cr_skip_test("needs root and mount namespaces for a small file system");
    blocks_wanted = true;
    for (int reserve = 1; reserve >= 0; reserve--) {
        make_node();
        cr_assert(os_file_exists(at("reserve")));
        while (!reserve && store_reserve_give(state))
            continue;
        int fd = open(at(VM "/other.qcow2"), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
        while (write(fd, filler, sizeof(filler)) > 0)
            continue;
        close(fd);
        /* The configuration is on another disk on most machines. */
        enum ppn_error error = node_rejoin_begin(state, &failure);
        if (error == PPN_OK)
            error = node_rejoin_finish(loop, state, &failure);
        cr_expect_eq(error, reserve ? PPN_OK : PPN_ERROR_NO_SPACE, "%s", failure.text);
        check_machines("full", reserve);
        cr_assert_eq(unlink(at(VM "/other.qcow2")), 0);
        if (!reserve)
            cr_assert_eq(rejoin(), PPN_OK, "%s", failure.text);
        cr_assert_eq(node_founded_rewrite(&options, &failure), PPN_OK);
        check_done("full", reserve);
        cr_assert_eq(os_directory_remove(directory, "state", &failure), PPN_OK);
        cr_assert_eq(unlink(config), 0);
    }
    cr_assert_eq(umount(directory), 0);
}

Test(rejoin, waits_while_a_daemon_runs)
{
    make_node();
    struct store *daemon = open_store();
    cr_assert_eq(rejoin(), PPN_ERROR_BUSY);
    cr_assert(holds(at("keys/node.key"), old_key, sizeof(old_key)), "it goes on as it was");
    cr_assert_eq(rejoin(), PPN_ERROR_BUSY, "asked for twice");
    store_close(daemon);
    check_done("after a daemon", 0);
}

/* What a damaged store says is lost, and nothing else. */
Test(rejoin, a_damaged_store_is_set_aside_with_the_rest)
{
    struct store *store;
    struct store_config store_config = {.directory = state};
    make_node();
    file(at("durable/data.mdb"), "this is no database, and long enough to be looked at");
    cr_assert_eq(store_open(loop, &store_config, &store, &failure), PPN_ERROR_CORRUPT);
    cr_expect_not_null(strstr(failure.text, "--rejoin. The VMs and their disks are kept"), "%s",
                       failure.text);
    cr_assert_eq(rejoin(), PPN_OK, "%s", failure.text);
    struct ppn_node_id id = started();
    cr_expect_not(ppn_node_id_equal(&id, &old_id));
    check_machines("damaged", 0);
    cr_expect(os_file_exists(at("old-identity-1/durable/data.mdb")));
    cr_assert_eq(rejoin(), PPN_OK, "a second time");
    (void)started();
    cr_expect(holds(at("old-identity-1/keys/node.key"), old_key, sizeof(old_key)));
    cr_expect(os_file_exists(at("old-identity-2/keys/node.key")));
}

Test(rejoin, helps_with_damaged_settings_as_advised)
{
    struct wire_settings settings;
    struct store_batch batch;
    make_node();
    struct store *store = open_store();
    store_batch_init(&batch);
    store_batch_put(&batch, STORE_META, ppn_slice("settings", 8), ppn_slice("junk", 4));
    cr_assert_eq(store_commit_sync(store, &batch), PPN_OK);
    cr_assert_neq(node_settings_read(store, &settings, &failure), PPN_OK);
    cr_expect_not_null(strstr(failure.text, "--rejoin. The VMs and their disks are kept"), "%s",
                       failure.text);
    cr_expect_null(strstr(failure.text, "restore"), "an old copy overwrites the disks");
    store_close(store);
    cr_assert_eq(rejoin(), PPN_OK, "%s", failure.text);
    (void)started();
    check_machines("settings", 0);
}

Test(rejoin, a_file_founds_once)
{
    make_node();
    char *argv[] = {"ppn-node", "--config", config,    "--state-dir",
                    state,      "--rejoin", "--found", "home"};
    char *plain[] = {"ppn-node", "--config", config, "--state-dir", state};
    file(config, "found = office\n");
    cr_assert_eq(node_options_parse(5, plain, &options, &failure), PPN_OK);
    cr_assert_eq(node_founded_check(&options, &failure), PPN_OK);
    node_founded_remember(&options);
    cr_assert_eq(node_founded_check(&options, &failure), PPN_ERROR_CONFLICT);
    cr_expect_not_null(strstr(failure.text, "office was created here"), "%s", failure.text);
    cr_expect_lt(strlen(failure.text), sizeof(failure.text) - 1, "it is cut off");
    cr_assert_eq(node_options_parse(8, argv, &options, &failure), PPN_OK);
    cr_assert_eq(node_founded_check(&options, &failure), PPN_OK, "a person asks for it");
    cr_assert_eq(node_founded_rewrite(&options, &failure), PPN_OK);
    cr_assert_eq(node_options_parse(5, plain, &options, &failure), PPN_OK);
    cr_expect_str_eq(options.found, "home");
    cr_assert_eq(node_founded_check(&options, &failure), PPN_OK, "and the next start does it");
}

Test(rejoin, a_disk_that_is_not_mounted_is_no_new_state)
{
    char other[] = "/tmp/ppn-state-XXXXXX", link[sizeof(state) + 8];
    char *argv[] = {"ppn-node", "--config", config, "--state-dir", state};
    make_node();
    file(config, "");
    cr_assert_eq(node_options_parse(5, argv, &options, &failure), PPN_OK);
    node_founded_remember_disks(&options);
    cr_expect_eq(node_founded_check_disks(&options, false, &failure), PPN_OK, "it has one disk");

    cr_assert_not_null(mkdtemp(other));
    argv[4] = other;
    (void)snprintf(link, sizeof(link), "%s/vms", other);
    cr_assert_eq(symlink(state, link), 0);
    cr_assert_eq(node_options_parse(5, argv, &options, &failure), PPN_OK);
    node_founded_remember_disks(&options);
    cr_expect_eq(node_founded_check_disks(&options, true, &failure), PPN_OK);
    cr_expect(unlink(link) == 0 && mkdir(link, 0700) == 0);
    cr_expect_eq(node_founded_check_disks(&options, true, &failure), PPN_ERROR_CONFLICT);
    cr_expect_not_null(strstr(failure.text, ".vms-disk to start"), "%s", failure.text);
    cr_expect(rmdir(link) == 0 && rmdir(other) == 0);
    cr_expect_eq(node_founded_check_disks(&options, false, &failure), PPN_ERROR_CONFLICT);

    argv[4] = state;
    cr_assert_eq(node_options_parse(5, argv, &options, &failure), PPN_OK);
    cr_expect_eq(node_founded_check_disks(&options, false, &failure), PPN_OK, "another folder");
}

/* A row of a later program in a store of this one. */
Test(rejoin, newer_settings_are_left_alone)
{
    uint8_t bytes[WIRE_SETTINGS_MAX], after[WIRE_SETTINGS_MAX];
    const struct ppn_slice key = ppn_slice("settings", 8);
    struct wire_settings settings;
    struct store_batch batch;
    size_t size, after_size;
    make_node();
    struct store *store = open_store();
    cr_assert_eq(store_get_copy(store, STORE_META, key, bytes, sizeof(bytes), &size), PPN_OK);
    bytes[1] = 99; /* behind the array's head: the major version */
    store_batch_init(&batch);
    store_batch_put(&batch, STORE_META, key, ppn_slice(bytes, size));
    cr_assert_eq(store_commit_sync(store, &batch), PPN_OK);
    cr_assert_eq(node_settings_read(store, &settings, &failure), PPN_ERROR_VERSION);
    cr_expect_not_null(strstr(failure.text, "upgrade ppn-node on this machine"), "%s",
                       failure.text);
    cr_assert_eq(store_get_copy(store, STORE_META, key, after, sizeof(after), &after_size), PPN_OK);
    cr_expect(size == after_size && memcmp(bytes, after, size) == 0);
    store_close(store);
}
