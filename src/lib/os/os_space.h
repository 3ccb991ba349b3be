// SPDX-License-Identifier: ISC
#pragma once

/* Measures a file system for the table in lib/model/disk.h. Any thread may call these functions.
 *
 * A process knows of one file system with reservations, the one that holds the VMs. The daemon keeps
 * that figure current, and only the daemon knows root's share of that file system. A file system
 * that cannot be measured counts as unlimited, so that the write itself reports the real error. */

#include <stdint.h>

#include "lib/model/disk.h"

struct ppn_disk_figures os_space_of(int fd);
struct ppn_disk_figures os_space_at(const char *path);

/* What a thread or a helper program needs in order to consult the table while it writes. All zeros
 * means optional work that belongs to no VM, and so must leave all reservations untouched. */
struct os_space_use {
    enum ppn_work work;
    bool for_vm;             /* the work may use the reservation of its own VM or replica */
    uint64_t reserved_bytes; /* with for_vm: the other reservations when the work began */
};

struct ppn_disk_figures os_space_for(int fd, struct os_space_use use);

/* What QEMU may write to one file of a departing VM for its tables and the guest's last writes. */
enum { OS_SPACE_PREALLOCATED_BYTES = 4 * 1024 * 1024 };

/* Lets an unprivileged process append `bytes` to this file, if only root's share of the file system
 * has that much left. The file keeps its length. This blocks, and allocates less if it must. */
void os_space_preallocate(const char *path, uint64_t bytes);

/* Sets the `reserved_bytes` that this process reports for the file system of `path`. */
void os_space_reserve(const char *path, uint64_t bytes);

/* `ppn` and ppn-web store uploads themselves, so the daemon shares that figure in a file beside its
 * socket. Call one of these before starting any thread. Without the file, nothing is reserved.
 * `socket_path` must stay valid. */
void os_space_share(const char *socket_path);
void os_space_follow(const char *socket_path);
