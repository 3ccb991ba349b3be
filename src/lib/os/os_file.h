// SPDX-License-Identifier: ISC
#pragma once

/* File operations. Any thread may call them. They may block, so use a worker for large files and
 * for fsync. A failure names the path and the cause. */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "lib/base/error.h"
#include "lib/base/slice.h"

enum { OS_PATH_MAX = 4096 };

/* Joins directory and name into path (capacity bytes); TOO_BIG when it does not fit. */
enum ppn_error os_path_join(char *path, size_t capacity, const char *directory,
                            const char *name) PPN_CHECK;

/* Reads the whole file and adds a NUL, which *size does not count. TOO_BIG: more than `max` bytes.
 * The caller frees *bytes. It also works for /proc and /sys, where sizes are not known in
 * advance. */
enum ppn_error os_file_read(const char *path, size_t max, uint8_t **bytes, size_t *size,
                            struct ppn_failure *failure) PPN_CHECK;
/* Reads the file into the caller's buffer, removes one trailing newline and adds a NUL. TOO_BIG: it
 * does not fit. */
enum ppn_error os_file_read_text(const char *path, char *text, size_t capacity) PPN_CHECK;

/* Atomic replace: a temporary file beside it, fsync, rename, fsync of the directory. mode 0600 for
 * secrets. The old content survives any failure. */
enum ppn_error os_file_replace(const char *path, struct ppn_slice bytes, mode_t mode,
                               struct ppn_failure *failure) PPN_CHECK;
/* Atomic replace of a small file that also works on a full disk. The file `other`, in the same
 * directory, holds the previous version. The new content overwrites `other`, which needs no free
 * space. Then the two names are exchanged atomically. */
enum ppn_error os_file_exchange(const char *path, const char *other, struct ppn_slice bytes,
                                mode_t mode, struct ppn_failure *failure) PPN_CHECK;
/* A plain write(2) to an existing file, for /proc, /sys and cgroups. */
enum ppn_error os_file_write_control(const char *path, const char *text,
                                     struct ppn_failure *failure) PPN_CHECK;

/* Closes a descriptor unless it is negative, and sets it to -1. errno stays. */
void os_close(int *fd);
/* These go on after a signal and after a part, until all is done. False: errno says why. The end of
 * the file sets none. os_send_all is for a socket, and raises no SIGPIPE. */
bool os_read_all(int fd, void *bytes, size_t size);
bool os_write_all(int fd, const void *bytes, size_t size);
bool os_send_all(int fd, const void *bytes, size_t size);
/* Like ppn_fail, with the error for errno, and with ": " and its text appended. */
enum ppn_error os_fail(struct ppn_failure *failure, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

bool os_file_exists(const char *path);
/* Succeeds also if the file does not exist. */
enum ppn_error os_file_remove(const char *path, struct ppn_failure *failure) PPN_CHECK;

/* Creates a directory, or sets its mode if it exists. The parents must exist. It fails if the path
 * is a symlink, has another owner, or is not a directory. */
enum ppn_error os_directory_make(const char *path, mode_t mode,
                                 struct ppn_failure *failure) PPN_CHECK;
/* The same, but it creates missing parents with mode 0755. */
enum ppn_error os_directory_make_all(const char *path, mode_t mode,
                                     struct ppn_failure *failure) PPN_CHECK;
/* fsync of a directory, so that names made or removed in it survive a power cut. */
enum ppn_error os_directory_sync(const char *path, struct ppn_failure *failure) PPN_CHECK;
/* Called for each name except "." and "..", in the file system's order. Return false to stop. */
typedef bool os_directory_fn(void *context, const char *name);
enum ppn_error os_directory_each(const char *path, os_directory_fn *fn, void *context,
                                 struct ppn_failure *failure) PPN_CHECK;
/* Removes directory/name recursively. It never follows a symlink and never leaves the directory or
 * its file system. `name` is one path component. Succeeds also if `name` does not exist. */
enum ppn_error os_directory_remove(const char *directory, const char *name,
                                   struct ppn_failure *failure) PPN_CHECK;

/* The same for a whole path: a file, or a folder with all in it. Quick, see os_delete.h. */
enum ppn_error os_delete(const char *path, struct ppn_failure *failure) PPN_CHECK;

/* Opens a relative path inside a directory. The path may not contain a symlink or leave the
 * directory. Use it for untrusted names (openat2 RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS). flags as
 * open(2); O_CLOEXEC is added. */
enum ppn_error os_file_open_beneath(const char *directory, const char *path, int flags, mode_t mode,
                                    int *fd, struct ppn_failure *failure) PPN_CHECK;

/* An exclusive flock on a file made 0600, so that one process owns a state directory. BUSY (with
 * the owner's pid in the text) when another holds it. Held until *fd is closed or the process ends.
 */
enum ppn_error os_file_lock(const char *path, int *fd, struct ppn_failure *failure) PPN_CHECK;

struct os_space {
    uint64_t total_bytes;
    uint64_t free_bytes; /* for an unprivileged process */
};
enum ppn_error os_file_space(const char *path, struct os_space *space,
                             struct ppn_failure *failure) PPN_CHECK;

/* The error for an errno: ENOSPC and EDQUOT NO_SPACE, EACCES and EPERM PERMISSION, ENOENT
 * NOT_FOUND, EEXIST EXISTS, ENOMEM NO_MEMORY, ECONNREFUSED REFUSED, ... else IO. */
enum ppn_error os_errno(int number);
