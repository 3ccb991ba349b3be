// SPDX-License-Identifier: ISC
#pragma once

/* Starting QEMU, and finding one that an earlier daemon started. What a VM may touch is decided
 * here: its own user, no capability, its own session and cgroup, and the descriptors named in
 * vm_argv.h. */

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "lib/base/error.h"
#include "lib/os/os_child.h"
#include "vm/core/vm_cpu.h"
#include "vm/core/vm_msg.h"
#include "vm/qemu/vm_image.h"

struct vm_key;

struct vm_launch {
    struct os_loop *loop;
    const char *directory; /* of the VM */
    const struct vm_record *record;
    const struct vm_image *image; /* not read for a standalone disk */
    const char *program;
    const char *cpu;
    enum ppn_cpu_type best_cpu; /* of this machine, under KVM */
    struct vm_cpu_machine cpu_machine;
    const char *incoming_cpu; /* as in struct vm_qemu */
    uint32_t generation;      /* likewise */
    bool usb;                 /* with incoming_cpu: as in struct vm_machine */
    int cd_fds[PPN_CDS];      /* the ISOs; 0: an empty drive. They stay the caller's */
    int nbd_fd; /* if above 0, an NBD server that backs a standalone disk; stays the caller's */
    uint64_t nbd_bytes; /* the size of its export */
    int tap_fd; /* -1: no network card; stays the caller's */
    int lan_fd; /* likewise, of the card on the LAN */
    uint64_t file_bytes_max; /* of a thin VM (vm/host/space/vm_thin.h); 0: no limit */
    uid_t uid;  /* 0: our own user */
    struct ppn_request_id vmgenid; /* vm_host_launch sets it */
    /* Of an encrypted VM; vm_host_launch sets them. */
    const struct vm_key *key;
    const char *log_folder;
    os_child_exit_fn *on_exit;
    void *context;
};

/* Takes the VM's lock, binds its sockets, and starts QEMU, which inherits all of them. BUSY: a
 * process of this VM still lives. */
enum ppn_error vm_launch(const struct vm_launch *launch, struct os_child **child,
                         struct ppn_failure *failure) PPN_CHECK;

/* The same for a QEMU that has only the disk of a VM that is off (vm_argv_build_disk). It ends with
 * the daemon. It needs no key, and sees only the ciphertext of an encrypted VM. */
enum ppn_error vm_launch_disk(const struct vm_launch *launch, struct os_child **child,
                              struct ppn_failure *failure) PPN_CHECK;

/* Removes the cgroup of a VM that ended, if there is one. */
void vm_launch_clean(const struct ppn_request_id *id);

/* Whether a process holds the lock of the VM in this directory. */
bool vm_process_alive(const char *directory);
/* QEMU's process of this VM, by its user (0: our own), its command line and its directory;
 * NOT_FOUND. Reads /proc. */
enum ppn_error vm_process_find(const struct ppn_request_id *id, const char *directory, uid_t user,
                               pid_t *pid, int *pidfd) PPN_CHECK;

/* The last line of QEMU's own messages, without its program name; "" when there is none. */
void vm_last_words(const char *directory, char *text, size_t capacity);

/* Its absence beside a running QEMU means that QEMU was asked to quit (vm_quit.h). */
#define VM_MONITOR_SOCKET "qmp.sock"

/* A short path to a socket in the VM's directory, whatever the directory's length; good while
 * directory_fd is open. */
enum { VM_SOCKET_PATH = 64 };
void vm_socket_path(int directory_fd, const char *name, char path[static VM_SOCKET_PATH]);
