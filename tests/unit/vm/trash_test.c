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
#include "lib/base/name.h"
#include "lib/os/os_file.h"
#include "lib/os/os_loop.h"
#include "lib/os/os_process.h"
#include "lib/os/os_worker.h"
#include "vm/host/control/vm_aside.h"
#include "vm/host/state/vm_file.h"
#include "vm/host/vm_host.h"
#include "vm/host/instance/vm_instance.h"

/* A VM on its way into the trash, out of it, and away for good, cut off at each call that changes a
 * file: its disk is there until somebody asked to delete it. */

int rename(const char *from, const char *to)
{
    return fault_strikes(false) ? -1 : (int)syscall(SYS_renameat2, AT_FDCWD, from, AT_FDCWD, to, 0);
}

int renameat2(int from_fd, const char *from, int to_fd, const char *to, unsigned flags)
{
    return fault_strikes(false) ? -1 : (int)syscall(SYS_renameat2, from_fd, from, to_fd, to, flags);
}

int unlinkat(int fd, const char *path, int flags)
{
    return fault_strikes(false) ? -1 : (int)syscall(SYS_unlinkat, fd, path, flags);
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

#define VM "01890000-0000-7000-8000-000000000001"
static const char disk[] = "what a guest wrote";
static const char *root;
static char directory[64];
static struct ppn_failure failure;

static struct {
    struct os_loop *loop;
    struct os_worker *worker;
    struct vm_host *host;
    enum ppn_vm_state state;
    bool removed;
} t;

static bool image_hook(void *context, const struct ppn_hash *hash, struct vm_image *image)
{
    (void)context;
    (void)hash;
    (void)image;
    return false;
}

static bool room_hook(void *context, const struct vm_record *record, struct ppn_failure *why)
{
    (void)context;
    (void)record;
    (void)why;
    return false;
}

static void changed_hook(void *context, const struct ppn_vm_info *info)
{
    (void)context;
    t.state = info->status.state;
}

static void removed_hook(void *context, const struct ppn_request_id *id)
{
    (void)context;
    (void)id;
    t.removed = true;
}

static const struct vm_host_hooks hooks = {
    .image = image_hook, .room = room_hook, .changed = changed_hook, .removed = removed_hook};

static void open_host(void)
{
    struct vm_host_config config = {.state_dir = directory, .hooks = &hooks};
    memset(&t, 0, sizeof(t));
    t.state = PPN_VM_UNKNOWN;
    cr_assert_eq(os_loop_open(&t.loop, &failure), PPN_OK);
    cr_assert_eq(os_worker_open(t.loop, 1, &t.worker, &failure), PPN_OK);
    config.loop = t.loop;
    config.worker = t.worker;
    cr_assert_eq(vm_host_open(&config, &t.host, &failure), PPN_OK, "%s", failure.text);
    cr_assert_eq(vm_host_restore(t.host, &failure), PPN_OK, "%s", failure.text);
}

static void close_host(void)
{
    vm_host_close(t.host);
    os_worker_close(t.worker);
    os_loop_close(t.loop);
}

static char *at(const char *name)
{
    static char paths[4][256];
    static unsigned next;
    char *path = paths[next++ % 4];
    (void)snprintf(path, sizeof(paths[0]), "%s/vms/%s", directory, name);
    return path;
}

/* A stopped VM that once ran. */
static void make_vm(void)
{
    struct vm_record record = {.config.demand.memory_bytes = 256 << 20,
                               .config.demand.disk_bytes = 1 << 30,
                               .config.demand.vcpus = 1,
                               .served = true,
                               .disk = VM_DISK_KEPT,
                               .status.state = PPN_VM_STOPPED,
                               .status.address = {.ipv6 = {0xfd, [15] = 2}}};
    record.config.demand.image_hash.bytes[0] = 1;
    cr_assert_eq(ppn_request_id_parse(VM, &record.id), PPN_OK);
    (void)ppn_text_copy(record.config.name, sizeof(record.config.name), "web");
    cr_assert_eq(os_directory_make_all(at(VM), 0700, &failure), PPN_OK);
    cr_assert_eq(
        os_file_replace(at(VM "/disk.qcow2"), ppn_slice(disk, strlen(disk)), 0600, &failure),
        PPN_OK);
    char *text = vm_file_text(&record);
    cr_assert_eq(vm_file_write(at(VM), text, &failure), PPN_OK, "%s", failure.text);
    free(text);
}

static bool disk_is_whole(void)
{
    char text[sizeof(disk)] = "";
    return os_file_read_text(at(VM "/disk.qcow2"), text, sizeof(text)) == PPN_OK &&
           !strcmp(text, disk);
}

static void start(void)
{
    root = access("/dev/shm", W_OK) == 0 ? "/dev/shm" : "/tmp";
    (void)snprintf(directory, sizeof(directory), "%s/ppn-trash-XXXXXX", root);
    cr_assert_not_null(mkdtemp(directory));
    ppn_log_level_set(PPN_LOG_ERROR);
}

static void stop(void)
{
    fault.armed = false;
    cr_assert_eq(os_directory_remove(root, directory + strlen(root) + 1, &failure), PPN_OK);
}

TestSuite(trash, .init = start, .fini = stop);

static void turn_until(enum ppn_vm_state state)
{
    while (t.state != state)
        os_loop_turn(t.loop);
}

/* The daemon answers a person when the record is on the disk. The new state is shown before that. */
static void turn_until_answered(const struct ppn_request_id *id, enum ppn_vm_state state)
{
    while (t.state != state || !vm_host_written(t.host, id))
        os_loop_turn(t.loop);
}

/* Each answered step is told through the pipe. */
static void whole_way(int told)
{
    struct ppn_request_id id;
    (void)!ppn_request_id_parse(VM, &id);
    (void)!vm_host_remove(t.host, &id);
    turn_until_answered(&id, PPN_VM_TRASHED);
    (void)!write(told, "t", 1);
    (void)!vm_host_untrash(t.host, &id, NULL);
    turn_until_answered(&id, PPN_VM_STOPPED);
    (void)!write(told, "r", 1);
    (void)!vm_host_remove(t.host, &id);
    turn_until_answered(&id, PPN_VM_TRASHED);
    (void)!write(told, "t", 1);
    t.removed = false;
    (void)!write(told, "p", 1); /* asked for, not done */
    (void)!vm_host_purge(t.host, &id);
    while (!t.removed)
        os_loop_turn(t.loop);
}

/* The steps that were told; *killed: it did not come to its end. */
static size_t run_killed(int64_t cut, char told[8], bool *killed)
{
    int ends[2], status;
    cr_assert_eq(pipe(ends), 0);
    pid_t pid = fork();
    if (pid == 0) {
        open_host();
        fault = (struct fault){.armed = true, .kind = FAULT_KILL, .at = cut};
        whole_way(ends[1]);
        fault.armed = false;
        _exit(0);
    }
    close(ends[1]);
    size_t size = 0;
    ssize_t got;
    while (size < 7 && (got = read(ends[0], told + size, 7 - size)) > 0)
        size += (size_t)got;
    told[size] = 0;
    close(ends[0]);
    cr_assert_eq(waitpid(pid, &status, 0), pid);
    *killed = WIFSIGNALED(status);
    cr_assert(*killed ? WTERMSIG(status) == SIGKILL : WEXITSTATUS(status) == 0);
    return size;
}

Test(trash, killed_at_each_step)
{
    bool killed = true;
    int64_t cut = 1;
    size_t steps_before = 0;
    for (; killed; cut++) {
        char told[8];
        make_vm();
        size_t steps = run_killed(cut, told, &killed);
        open_host();
        struct ppn_vm_info info;
        bool asked = steps == 4, there = vm_host_list(t.host, &info, 1) == 1;
        if (!asked || there) {
            cr_assert(disk_is_whole(), "cut %d after \"%s\": the disk is lost", (int)cut, told);
            cr_assert(info.status.state == PPN_VM_STOPPED || info.status.state == PPN_VM_TRASHED,
                      "cut %d: %s %s", (int)cut, ppn_vm_state_name(info.status.state),
                      info.status.reason);
        } else {
            cr_assert_not(os_file_exists(at(VM)) || os_file_exists(at(VM ".gone")),
                          "cut %d: half of it is left", (int)cut);
        }
        cr_assert(there || asked);
        if (steps > steps_before) /* killed at the first call after an answer */
            cr_assert(there && info.status.state == (steps == 2 ? PPN_VM_STOPPED : PPN_VM_TRASHED),
                      "cut %d: the answer \"%s\" was not true", (int)cut, told);
        steps_before = steps;
        close_host();
        cr_assert_eq(os_directory_remove(directory, "vms", &failure), PPN_OK);
    }
    cr_assert_gt(cut, 12, "the sweep saw the calls");
}

/* Else the VM would count as used, go into the trash, and block its own request. */
Test(trash, a_first_record_that_was_not_renamed_is_no_damage)
{
    struct vm_record record;
    struct ppn_vm_info info;
    make_vm();
    cr_assert_eq(vm_file_read(at(VM), VM_FILE_NAME, &record, &failure), PPN_OK);
    record.status.state = PPN_VM_PREPARED;
    record.served = false;
    char *text = vm_file_text(&record);
    cr_assert_eq(os_file_remove(at(VM "/" VM_FILE_NAME), &failure), PPN_OK);
    cr_assert_eq(
        os_file_replace(at(VM "/" VM_FILE_OLD), ppn_slice(text, strlen(text)), 0600, &failure),
        PPN_OK);
    free(text);
    open_host();
    cr_assert(vm_host_find(t.host, &record.id, &info));
    cr_expect_eq(info.status.state, PPN_VM_PREPARED);
    cr_expect_str_empty(info.status.reason);
    close_host();
}

/* The way that makes room must not need room. */
Test(trash, on_a_disk_that_is_really_full)
{
    static const char filler[4096];
    struct ppn_request_id id;
    cr_assert_eq(ppn_request_id_parse(VM, &id), PPN_OK);
    if (!os_process_is_root() || unshare(CLONE_NEWNS) != 0 ||
        mount("none", "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0 ||
        mount("none", directory, "tmpfs", 0, "size=1m") != 0)
        cr_skip_test("needs root and mount namespaces for a small file system");
    make_vm();
    int fd = open(at("filler"), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    while (write(fd, filler, sizeof(filler)) > 0)
        continue;
    close(fd);
    open_host();
    cr_assert_eq(vm_host_remove(t.host, &id), PPN_OK);
    turn_until(PPN_VM_TRASHED);
    cr_assert(disk_is_whole());
    t.removed = false;
    cr_assert_eq(vm_host_purge(t.host, &id), PPN_OK);
    while (!t.removed)
        os_loop_turn(t.loop);
    cr_assert_not(os_file_exists(at(VM)));
    close_host();
    cr_assert_eq(umount(directory), 0);
}

/* As if the disk had been full since the machine started, long ago. */
static bool is_deleted_early(enum ppn_vm_standing standing)
{
    struct ppn_request_id id;
    cr_assert_eq(ppn_request_id_parse(VM, &id), PPN_OK);
    cr_assert_eq(vm_host_own(t.host, &id, &(struct ppn_vm_ownership){.standing = standing}),
                 PPN_OK);
    while (!vm_host_written(t.host, &id))
        os_loop_turn(t.loop);
    close_host();
    open_host();
    t.host->short_since = ppn_after(os_now(t.loop), ppn_seconds(-3600));
    t.host->care.fn(t.host->care.context);
    const struct vm_instance *instance = vm_instance_find(t.host, &id);
    return instance == NULL || instance->vm.record.removing;
}

Test(trash, a_full_disk_spares_a_superseded_copy)
{
    struct ppn_request_id id;
    cr_assert_eq(ppn_request_id_parse(VM, &id), PPN_OK);
    if (!os_process_is_root() || unshare(CLONE_NEWNS) != 0 ||
        mount("none", "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0 ||
        mount("none", directory, "tmpfs", 0, "size=8m") != 0)
        cr_skip_test("needs root and mount namespaces for a small file system");
    make_vm();
    int fd = open(at("filler"), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    cr_assert_eq(posix_fallocate(fd, 0, 8000 << 10), 0);
    close(fd);
    open_host();
    cr_assert_eq(vm_host_disown(t.host, &id, NULL), PPN_OK);
    cr_expect_not(is_deleted_early(PPN_STANDING_SUPERSEDED));
    cr_expect(disk_is_whole());
    cr_expect(is_deleted_early(PPN_STANDING_RELEASED));
    close_host();
    cr_assert_eq(umount(directory), 0);
}

static bool refuse_hook(void *context, const struct vm_record *record, struct ppn_failure *why)
{
    (void)context;
    (void)record;
    (void)ppn_fail(why, PPN_ERROR_REFUSED, "it is elsewhere");
    return false;
}

Test(trash, a_launch_asks_whether_the_copy_is_the_vm)
{
    struct ppn_vm_info info;
    cr_assert_eq(ppn_request_id_parse(VM, &info.id), PPN_OK);
    struct ppn_request_id id = info.id;
    make_vm();
    open_host();
    t.host->hooks.may_run = refuse_hook;
    cr_assert_eq(vm_host_start(t.host, &id), PPN_OK);
    while (vm_host_find(t.host, &id, &info) && info.status.state == PPN_VM_STARTING)
        os_loop_turn(t.loop);
    cr_expect_not_null(strstr(info.status.reason, "it is elsewhere"), "%s", info.status.reason);
    close_host();
}

/* People still see and decide; nobody is told that it is done before it is on the disk. */
Test(trash, on_a_disk_that_cannot_be_written)
{
    struct ppn_request_id id;
    cr_assert_eq(ppn_request_id_parse(VM, &id), PPN_OK);
    make_vm();
    open_host();
    fault = (struct fault){
        .armed = true, .kind = FAULT_ERROR, .at = 1, .number = EIO, .for_ever = true};
    t.removed = false;
    for (int i = 0; i < 100; i++) {
        cr_assert_eq(vm_host_remove(t.host, &id), PPN_OK);
        turn_until(PPN_VM_TRASHED);
        cr_assert_eq(vm_host_untrash(t.host, &id, NULL), PPN_OK);
        turn_until(PPN_VM_STOPPED);
    }
    cr_assert_eq(vm_host_remove(t.host, &id), PPN_OK);
    cr_expect_not(vm_host_written(t.host, &id));
    cr_expect_not(t.removed);
    while (!vm_host_warning(t.host)[0])
        os_loop_turn(t.loop);
    cr_expect(strstr(vm_host_warning(t.host), "Input/output error"), "%s", vm_host_warning(t.host));
    fault.armed = false;
    while (!vm_host_written(t.host, &id))
        os_loop_turn(t.loop);
    cr_expect(t.removed);
    cr_expect_eq(vm_host_warning(t.host)[0], 0);
    close_host();
    open_host();
    turn_until(PPN_VM_TRASHED);
    close_host();
}

#define COPY "01890000-0000-7000-8000-000000000002"

static void copy_vm(void)
{
    struct vm_record record;
    cr_assert_eq(vm_file_read(at(VM), VM_FILE_NAME, &record, &failure), PPN_OK);
    cr_assert_eq(ppn_request_id_parse(COPY, &record.id), PPN_OK);
    (void)ppn_text_copy(record.config.name, sizeof(record.config.name), "copied");
    char *text = vm_file_text(&record);
    cr_assert_eq(os_directory_make_all(at(COPY), 0700, &failure), PPN_OK);
    cr_assert_eq(vm_file_write(at(COPY), text, &failure), PPN_OK);
    free(text);
}

/* A folder that came from another machine: its guest must not share user and address. */
Test(trash, a_slot_belongs_to_one)
{
    struct ppn_vm_info infos[4];
    struct vm_record first, second;
    make_vm();
    copy_vm();
    open_host();
    cr_assert_eq(vm_host_list(t.host, infos, 4), 2);
    cr_expect(infos[0].status.state == PPN_VM_STOPPED && infos[1].status.state == PPN_VM_STOPPED);
    cr_expect(infos[0].status.reason[0] != 0 || infos[1].status.reason[0] != 0,
              "one lost its address");
    struct ppn_request_id ids[2] = {infos[0].id, infos[1].id};
    for (int i = 0; i < 2; i++) /* so that the records are written */
        cr_assert_eq(vm_host_remove(t.host, &ids[i]), PPN_OK);
    while (!vm_host_written(t.host, &ids[0]) || !vm_host_written(t.host, &ids[1]))
        os_loop_turn(t.loop);
    close_host();
    cr_assert_eq(vm_file_read(at(VM), VM_FILE_NAME, &first, &failure), PPN_OK);
    cr_assert_eq(
        vm_file_read(at("01890000-0000-7000-8000-000000000002"), VM_FILE_NAME, &second, &failure),
        PPN_OK);
    cr_expect_neq(first.slot, second.slot);
}

Test(trash, a_disk_that_is_set_aside_needs_no_write)
{
    struct ppn_vm_ownership superseded = {.epoch = 3, .standing = PPN_STANDING_SUPERSEDED};
    struct ppn_request_id id;
    struct ppn_vm_info info;
    char uuid[PPN_UUID_TEXT], file[PPN_UUID_TEXT + 16], text[sizeof(disk) + 1];
    cr_assert_eq(ppn_request_id_parse(VM, &id), PPN_OK);
    make_vm();
    open_host();
    cr_assert_eq(vm_host_disown(t.host, &id, NULL), PPN_OK);
    cr_expect_eq(vm_host_set_aside(t.host, &id), PPN_ERROR_CONFLICT, "it is not superseded");
    cr_assert_eq(vm_host_own(t.host, &id, &superseded), PPN_OK);
    while (!vm_host_written(t.host, &id))
        os_loop_turn(t.loop);
    struct ppn_request_id aside = vm_aside_id(&id, &superseded);
    cr_assert_eq(vm_host_set_aside(t.host, &id), PPN_OK);
    for (int start = 0; start < 2; start++) {
        cr_expect_not(vm_host_find(t.host, &id, &info));
        cr_assert(vm_host_find(t.host, &aside, &info));
        cr_expect_eq(info.status.state, PPN_VM_TRASHED);
        cr_expect_eq(info.ownership.standing, PPN_STANDING_SUPERSEDED);
        cr_expect_eq(info.status.address.ipv6[0], 0, "it has the address of the other one");
        cr_expect_eq(vm_host_record(t.host, &aside)->aside_epoch, superseded.epoch);
        close_host();
        open_host();
    }
    close_host();
    ppn_request_id_text(&aside, uuid);
    (void)snprintf(file, sizeof(file), "%s/disk.qcow2", uuid);
    cr_assert_eq(os_file_read_text(at(file), text, sizeof(text)), PPN_OK);
    cr_expect_str_eq(text, disk);
}
