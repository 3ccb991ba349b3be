// SPDX-License-Identifier: ISC
#include "vm/qemu/vm_tpm.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/step.h"
#include "lib/model/swtpm.h"
#include "lib/os/os_file.h"
#include "vm/qemu/vm_firmware_file.h"
#include "vm/qemu/vm_output.h"
#include "vm/secret/vm_handover.h"

/* swtpm's log. swtpm holds a lock on it as long as it lives, which vm_tpm_alive tests. */
#define LOG "tpm.log"

static const char state_option[] = "--tpmstate=dir=" VM_TPM_FOLDER ",mode=0600";
#define SWTPM PPN_SWTPM, "socket", "--tpm2", state_option
enum { FD_SOCKET = 3, FD_LIFELINE = 4, FD_KEY = 5 };

/* The last argument of swtpm; NULL without a key. */
static const char *key_option(int key_fd)
{
    return key_fd >= 0 ? "--key=fd=5,format=hex,mode=aes-256-cbc" : NULL;
}

static enum ppn_error open_key(const struct vm_key *key, int *fd, struct ppn_failure *failure)
{
    return key ? vm_handover_key(key, VM_KEY_TPM, 0, fd, failure) : PPN_OK;
}

static enum ppn_error failed(const char *directory, const char *name, struct ppn_failure *failure)
{
    return os_fail(failure, "%s/%s", directory, name);
}

static enum ppn_error check_program(struct ppn_failure *failure)
{
    if (access(PPN_SWTPM, X_OK) == 0)
        return PPN_OK;
    return ppn_fail_with(failure, PPN_ERROR_NOT_FOUND, PPN_NEXT(INSTALL, "swtpm"),
                         "its machine does not have swtpm; run there: {next}");
}

static enum ppn_error copy_state(const char *directory, const char *name,
                                 struct ppn_failure *failure)
{
    char path[OS_PATH_MAX];
    uint8_t *bytes = NULL;
    size_t size = 0;
    enum ppn_error error = os_path_join(path, sizeof(path), directory, name);
    if (!error)
        error = vm_firmware_state_read(directory, VM_FIRMWARE_STATE_TPM, &bytes, &size, failure);
    if (!error)
        error = os_file_replace(path, ppn_slice(bytes, size), 0600, failure);
    free(bytes);
    return error;
}

/* ---- a new TPM ---- */

/* Runs swtpm with a closed connection: it makes a new TPM, finds no client, and exits. */
static enum ppn_error manufacture(const char *directory, int key_fd, struct ppn_failure *failure)
{
    const char *const argv[] = {SWTPM,    "--flags=not-need-init", "--terminate",
                                "--fd=3", key_option(key_fd),      NULL};
    int pair[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) != 0)
        return failed(directory, VM_TPM_FOLDER, failure);
    close(pair[1]);
    struct os_child_config config = {.argv = argv,
                                     .directory = directory,
                                     .fds = {{pair[0], FD_SOCKET}, {key_fd, FD_KEY}},
                                     .fd_count = key_fd >= 0 ? 2 : 1,
                                     .no_new_privileges = true,
                                     .ends_with_us = true};
    enum ppn_error error = vm_output_run(&config, "swtpm", failure);
    close(pair[0]);
    return error;
}

enum ppn_error vm_tpm_create(const char *directory, const struct vm_key *key,
                             struct ppn_failure *failure)
{
    int key_fd = -1;
    char folder[OS_PATH_MAX];
    enum ppn_error error = check_program(failure);
    if (!error)
        error = os_path_join(folder, sizeof(folder), directory, VM_TPM_FOLDER);
    if (!error)
        error = os_directory_make(folder, 0700, failure);
    if (!error)
        error = open_key(key, &key_fd, failure);
    if (!error)
        error = manufacture(directory, key_fd, failure);
    os_close(&key_fd);
    return error ? error : copy_state(directory, VM_TPM_STATE, failure);
}

/* ---- starting ---- */

/* The last good state may be older than the disk, so only a person may decide to use it. */
static enum ppn_error check_state(const char *directory, struct ppn_failure *failure)
{
    uint8_t *bytes = NULL;
    size_t size = 0;
    enum ppn_error error =
        vm_firmware_state_read(directory, VM_FIRMWARE_STATE_TPM, &bytes, &size, failure);
    bool lost = error == PPN_ERROR_NOT_FOUND || error == PPN_ERROR_CORRUPT;
    if (lost && !vm_firmware_state_read_copy(directory, VM_FIRMWARE_STATE_TPM, VM_TPM_LAST, &bytes,
                                             &size, NULL))
        (void)ppn_fail(failure, error,
                       "its TPM state is %s; to restore the last good one, copy " VM_TPM_LAST
                       " to " VM_TPM_STATE " in its folder",
                       error == PPN_ERROR_CORRUPT ? "damaged" : "missing");
    free(bytes);
    return error;
}

static bool give(int at, const char *name, const struct os_child_config *qemu)
{
    return !qemu->set_user || fchownat(at, name, qemu->uid, qemu->gid, AT_SYMLINK_NOFOLLOW) == 0;
}

/* Removes what a killed swtpm left, which would make the next one resume in mid-boot. */
static enum ppn_error prepare_folder(int at, const struct os_child_config *qemu,
                                     struct ppn_failure *failure)
{
    static const char *const left[] = {VM_TPM_FOLDER "/tpm2-00.volatilestate",
                                       VM_TPM_FOLDER "/TMP2-00.permall", VM_TPM_FOLDER "/.lock",
                                       LOG};
    if (mkdirat(at, VM_TPM_FOLDER, 0700) != 0 && errno != EEXIST)
        return failed(qemu->directory, VM_TPM_FOLDER, failure);
    for (size_t i = 0; i < sizeof(left) / sizeof(left[0]); i++)
        if (unlinkat(at, left[i], 0) != 0 && errno != ENOENT)
            return failed(qemu->directory, left[i], failure);
    if ((renameat(at, VM_TPM_STATE, at, VM_TPM_WORKING) != 0 && errno != ENOENT) ||
        !give(at, VM_TPM_WORKING, qemu) || !give(at, VM_TPM_FOLDER, qemu))
        return failed(qemu->directory, VM_TPM_WORKING, failure);
    return PPN_OK;
}

/* The descriptors that we close as soon as swtpm has inherited them. */
struct handles {
    int directory, log, socket, lifeline, key;
};

static enum ppn_error open_handles(const struct os_child_config *qemu, struct handles *h,
                                   struct vm_tpm_ends *ends, struct ppn_failure *failure)
{
    int pair[2];
    h->directory = open(qemu->directory, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (h->directory < 0)
        return failed(qemu->directory, "", failure);
    enum ppn_error error = prepare_folder(h->directory, qemu, failure);
    if (error)
        return error;
    h->log = openat(h->directory, LOG, O_WRONLY | O_CREAT | O_EXCL | O_APPEND | O_CLOEXEC, 0600);
    if (h->log < 0 || flock(h->log, LOCK_EX | LOCK_NB) != 0 ||
        socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) != 0)
        return failed(qemu->directory, LOG, failure);
    h->socket = pair[0];
    ends->control = pair[1];
    if (pipe2(pair, O_CLOEXEC) != 0)
        return failed(qemu->directory, LOG, failure);
    h->lifeline = pair[0];
    ends->lifeline = pair[1];
    return PPN_OK;
}

/* swtpm 0.7 never exits if QEMU dies before its first command. So the kernel is told to kill swtpm
 * when the last writer of this pipe has gone. */
static bool tie(int lifeline, pid_t pid)
{
    return fcntl(lifeline, F_SETOWN, pid) == 0 && fcntl(lifeline, F_SETSIG, SIGKILL) == 0 &&
           fcntl(lifeline, F_SETFL, O_ASYNC) == 0;
}

static enum ppn_error spawn(struct os_loop *loop, const struct os_child_config *qemu,
                            const struct handles *h, struct ppn_failure *failure)
{
    const char *const argv[] = {SWTPM, "--terminate", "--ctrl=type=unixio,clientfd=3",
                                key_option(h->key), NULL};
    struct os_child *child = NULL;
    struct os_child_config config = *qemu;
    config.argv = argv;
    config.output = OS_CHILD_FD;
    config.output_fd = h->log;
    config.group_count = 0;
    config.fds[0] = (struct os_child_fd){h->socket, FD_SOCKET};
    config.fds[1] = (struct os_child_fd){h->lifeline, FD_LIFELINE};
    config.fds[2] = (struct os_child_fd){h->key, FD_KEY};
    config.fd_count = h->key >= 0 ? 3 : 2;
    enum ppn_error error = os_child_spawn(loop, &config, NULL, NULL, &child, failure);
    if (error)
        return error;
    if (tie(h->lifeline, os_child_pid(child))) {
        os_child_abandon(child);
        return PPN_OK;
    }
    error = failed(qemu->directory, LOG, failure);
    os_child_kill(child);
    return error;
}

enum ppn_error vm_tpm_start(struct os_loop *loop, const struct os_child_config *qemu,
                            const struct vm_key *key, struct vm_tpm_ends *ends,
                            struct ppn_failure *failure)
{
    struct handles h = {-1, -1, -1, -1, -1};
    enum ppn_error error = check_program(failure);
    if (!error)
        error = check_state(qemu->directory, failure);
    if (!error)
        error = open_handles(qemu, &h, ends, failure);
    if (!error)
        error = open_key(key, &h.key, failure);
    if (!error)
        error = spawn(loop, qemu, &h, failure);
    int fds[] = {h.directory, h.log, h.socket, h.lifeline, h.key};
    for (size_t i = 0; i < sizeof(fds) / sizeof(fds[0]); i++)
        os_close(&fds[i]);
    return error;
}

bool vm_tpm_alive(const char *directory)
{
    int fd = -1;
    if (os_file_open_beneath(directory, LOG, O_RDONLY, 0, &fd, NULL))
        return false;
    bool alive = flock(fd, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
    close(fd);
    return alive;
}

enum ppn_error vm_tpm_save(const char *directory, struct ppn_failure *failure)
{
    static const char *const synced[] = {VM_TPM_WORKING, VM_TPM_FOLDER};
    for (size_t i = 0; i < sizeof(synced) / sizeof(synced[0]); i++) {
        int fd = -1;
        if (os_file_open_beneath(directory, synced[i], O_RDONLY | O_NONBLOCK, 0, &fd, NULL))
            continue;
        (void)fsync(fd); /* if this fails, the copy below still has the state */
        close(fd);
    }
    return copy_state(directory, VM_TPM_LAST, failure);
}
