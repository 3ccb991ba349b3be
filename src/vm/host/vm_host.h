// SPDX-License-Identifier: ISC
#pragma once

/* All VMs of this node: carries the vm core's updates out with QEMU, QMP, files and the network,
 * and feeds back what happens. It is the interface of src/vm for the daemon.
 *
 * It runs in the loop's thread. A VM outlives this object and the process: vm_host_close leaves
 * QEMU running, and vm_host_restore finds it again.
 *
 * On the disk: STATE/vms/UUID/ has record.json, disk.qcow2, seed.img, console.log, qemu.log, lock,
 * the sockets, and with UEFI uefi-vars.fd. QEMU holds a lock on `lock` for its whole life, which is
 * how a later daemon knows, without trusting a pid file, whether it is alive. disk.qcow2 is an
 * overlay: the VM also needs its image in STATE/images. An encrypted VM needs none, and has its
 * console.log in the runtime folder (vm/host/vm_runtime.h).
 *
 * By itself, vm_host starts the VMs that should run and do not (vm_start.h), resumes guests that a
 * full disk paused, and empties the trash. No file of a VM that ran is deleted in any other way. */

#include "base/error.h"
#include "base/slice.h"
#include "base/time.h"
#include "base/vm.h"
#include "image/image_format.h"
#include "vm/core/vm_msg.h"
#include "vm/net/vm_pool.h"
#include "vm/net/vm_published.h"
#include "vm/qemu/vm_console.h"
#include "vm/qemu/vm_image.h"

struct keys_pool_public;
struct os_loop;
struct os_worker;
struct vm_host;

/* Called from the loop, never from inside vm_host_open. */
struct vm_host_hooks {
    /* The base image by its hash; false when it is not here. */
    bool (*image)(void *context, const struct ppn_hash *hash, struct vm_image *image);
    /* vm_base_image_require for that image; NULL: images are not verified. */
    enum ppn_error (*require_image)(void *context, const struct ppn_hash *hash,
                                    struct ppn_instant since, struct ppn_failure *failure);
    /* Whether a VM that waits may start now; if not, why, for people. */
    bool (*room)(void *context, const struct vm_record *record, struct ppn_failure *why);
    /* Asked last before each launch: whether this copy is the VM. NULL: always. */
    bool (*may_run)(void *context, const struct vm_record *record, struct ppn_failure *why);
    /* Whether a task has this VM, and so looks after what its move left. NULL: always. */
    bool (*has_task)(void *context, const struct ppn_request_id *id);
    /* Something that people see changed: publish it. */
    void (*changed)(void *context, const struct ppn_vm_info *info);
    /* Nobody can use the VM any more: it is in the trash, or gone. */
    void (*removed)(void *context, const struct ppn_request_id *id);
    /* A guest that is arriving has got its network cards (vm_host_expected). May be NULL. */
    void (*expected)(void *context);
    /* Asks the pool for this key. vm_keys_put or vm_keys_refuse answers, later (vm/host/vm_keys.h).
     * NULL: nobody helps. */
    void (*want_key)(void *context, const struct ppn_vm_lock *lock);
    /* The public half of the pool's key, or of the sealing key. False, or NULL: the pool has none,
     * or this machine is not sealed. */
    bool (*pool_key)(void *context, bool sealed, struct keys_pool_public *key);
    /* Fails if this machine must hold no key. NULL: it may. */
    enum ppn_error (*unfit)(void *context, struct ppn_failure *why);
};

struct vm_host_config {
    struct os_loop *loop;
    struct os_worker *worker;
    const char *state_dir; /* VMs live in state_dir/vms */
    /* On a tmpfs: for what encrypted VMs must not leave on a disk. NULL: they cannot run here. */
    const char *runtime_dir;
    const char *qemu_path; /* NULL: qemu-system-x86_64 on PATH */
    const char *cpu;       /* -cpu under KVM, as host/kvm.h proved it; NULL or "": host */
    uint32_t uid_base;     /* 0: VM_UID_BASE; the VM in slot N runs as user uid_base + N */
    bool network;          /* false: VMs get no tap */
    const struct vm_host_hooks *hooks;
    void *context;
};

/* Above the ids that useradd assigns for containers (/etc/subuid, up to 600100000) and that sssd
 * assigns to directory users. A user with the id of a VM could read its memory. */
enum { VM_UID_BASE = 2100000000 };

enum { VM_ARRIVALS_MAX = 32 }; /* at one time (vm/arrival/vm_arrival.h) */

/* Makes the directories. Without root everything still works, but QEMU runs as our own user and VMs
 * have no network; vm_host_warning says so. */
enum ppn_error vm_host_open(const struct vm_host_config *config, struct vm_host **host,
                            struct ppn_failure *failure) PPN_CHECK;
/* Leaves every QEMU running. NULL is allowed. */
void vm_host_close(struct vm_host *host);

/* Once, before anything else: reads the records of all VMs, re-attaches to running VMs, continues
 * interrupted work, and removes unfinished preparations. A directory whose record cannot be used
 * (of a newer version, damaged, one too many) is left as it is and shown as a DAMAGED VM. */
enum ppn_error vm_host_restore(struct vm_host *host, struct ppn_failure *failure) PPN_CHECK;

/* The members of the pool, or their addresses, changed. NULL: this machine is no member. Copied. */
enum ppn_error vm_host_pool(struct vm_host *host, const struct vm_pool *pool) PPN_CHECK;

/* The records of the VMs that are arriving, from index 0 on; NULL: there are no more. */
const struct vm_record *vm_host_expected(const struct vm_host *host, uint32_t index);
/* Valid until control returns to the loop. NULL: there is no such VM, or its record is damaged. */
const struct vm_record *vm_host_record(const struct vm_host *host, const struct ppn_request_id *id);
/* The same from index 0 on; NULL: there are no more. */
const struct vm_record *vm_host_record_at(const struct vm_host *host, uint32_t index);
/* The network of the VMs; NULL: they have none. */
struct vm_nic *vm_host_nic(const struct vm_host *host);
/* Sets the VMs that share a group with VMs here (vm_nic_pairs). */
enum ppn_error vm_host_pairs(struct vm_host *host, const struct vm_pair *pairs,
                             uint32_t count) PPN_CHECK;
/* Published ports. As vm_host_start, and FULL or NOT_FOUND; unpublishing looks at port,
 * protocol and domain. */
enum ppn_error vm_host_publish(struct vm_host *host,
                               const struct ppn_publication *publication) PPN_CHECK;
enum ppn_error vm_host_unpublish(struct vm_host *host,
                                 const struct ppn_publication *publication) PPN_CHECK;
/* The publications of all VMs outside the trash; at most PPN_PUBLICATIONS_MAX. */
void vm_host_publications(const struct vm_host *host, struct ppn_publications *publications);
/* Sets the published ports that this machine handles (vm_published.h). Copied. */
enum ppn_error vm_host_answer(struct vm_host *host, const struct vm_published *published,
                              uint32_t count) PPN_CHECK;

/* Sets the CPU string after the KVM probe. Waiting VMs with KVM start only after this call. */
void vm_host_set_cpu(struct vm_host *host, const char *cpu, enum ppn_cpu_type best);
/* Waiting VMs start only after this call. */
void vm_host_allow_starts(struct vm_host *host);

/* Replaces the ownership in the VM's record. No launch begins before that is on the disk. That of a
 * damaged VM is only listed. */
enum ppn_error vm_host_own(struct vm_host *host, const struct ppn_request_id *id,
                           const struct ppn_vm_ownership *ownership) PPN_CHECK;

/* Why VMs here lack full isolation or a network, for `ppn status`; "": no problem. */
const char *vm_host_warning(const struct vm_host *host);

/* Makes disk and seed and then the durable record; the VM is PREPARED. done comes once: failure
 * NULL at success. An id that is PREPARED or further is left as it is, and its done comes before
 * this returns; an id being prepared is BUSY. After an error here done is not called. kvm and
 * isolation are the caller's decision. */
typedef void vm_prepared_fn(void *context, const struct ppn_request_id *id,
                            const struct ppn_failure *failure);
struct vm_prepare {
    const struct ppn_vm_spec *spec; /* copied; demand.image_hash must be set */
    bool kvm;
    enum ppn_isolation isolation;
    int64_t created_unix_ms;
    bool imported; /* as in struct vm_record */
    vm_prepared_fn *done;
    void *context;
};
enum ppn_error vm_host_prepare(struct vm_host *host, const struct vm_prepare *prepare,
                               struct ppn_failure *failure) PPN_CHECK;

/* For a VM that is off, returns the answer of the hook `room`. True for any other VM. */
bool vm_host_room(struct vm_host *host, const struct ppn_request_id *id, struct ppn_failure *why);

/* NOT_FOUND; CONFLICT when it does not fit the state; BUSY while it is being prepared, or looked
 * for after a restart. The outcome shows as `changed`, and vm_host_written says when it is on the
 * disk. Removing fits any state but DAMAGED, one being prepared included (its done then gets
 * CANCELLED): once it returned OK, `removed` follows. */
enum ppn_error vm_host_start(struct vm_host *host, const struct ppn_request_id *id) PPN_CHECK;
/* As start, but the VM is WAITING until the hook `room` agrees. Both wait for a key that is not
 * here. */
enum ppn_error vm_host_want(struct vm_host *host, const struct ppn_request_id *id) PPN_CHECK;
enum ppn_error vm_host_stop(struct vm_host *host, const struct ppn_request_id *id,
                            struct ppn_duration timeout) PPN_CHECK; /* 0: PPN_SHUTDOWN_*; then killed */
enum ppn_error vm_host_kill(struct vm_host *host, const struct ppn_request_id *id) PPN_CHECK;
enum ppn_error vm_host_remove(struct vm_host *host, const struct ppn_request_id *id) PPN_CHECK;
/* Removes a copy that must not run here, without waiting for its guest to shut down. The trash
 * shows the reason, if there is one; the string must stay valid. */
enum ppn_error vm_host_disown(struct vm_host *host, const struct ppn_request_id *id,
                              const char *reason) PPN_CHECK;
/* Restore a VM from the trash as STOPPED (with a new name, unless NULL), or delete it
 * permanently. */
enum ppn_error vm_host_untrash(struct vm_host *host, const struct ppn_request_id *id,
                               const char *name) PPN_CHECK;
enum ppn_error vm_host_purge(struct vm_host *host, const struct ppn_request_id *id) PPN_CHECK;

/* Replaces the config and the ownership in one write; errors as above, and INVALID. The caller has
 * checked the room. Memory and CPUs change at the next start; vm_growth.h grows the disk. */
enum ppn_error vm_host_change(struct vm_host *host, const struct ppn_request_id *id,
                              const struct ppn_vm_config *config,
                              const struct ppn_vm_ownership *ownership) PPN_CHECK;

/* Stores and publishes it, if the VM is here. `verified` is the snapshot of an update that passed its
 * check, or NULL. */
void vm_host_set_last_update(struct vm_host *host, const struct ppn_request_id *id,
                             const struct ppn_last_update *last,
                             const struct ppn_request_id *verified);
/* Publishes the fields `usb` and `usb_note` of this status, if they have changed. */
void vm_host_set_usb(struct vm_host *host, const struct ppn_request_id *id,
                     const struct ppn_vm_status *status);

/* Whether the record, as it is now, is on the disk. True when there is no such VM. */
bool vm_host_written(const struct vm_host *host, const struct ppn_request_id *id);

/* Shuts down all guests that run. They start again when the hook `room` agrees. Repeatable. */
void vm_host_park(struct vm_host *host);
/* This machine shuts down: asks all guests to switch themselves off, kills those that miss their
 * deadline, and starts no other one. want_running does not change, so the next start of ppn-node
 * starts them again. */
void vm_host_off(struct vm_host *host);
bool vm_host_is_off(const struct vm_host *host);
/* REFUSED after vm_host_off, with the message for people. */
enum ppn_error vm_host_check_on(const struct vm_host *host, struct ppn_failure *failure) PPN_CHECK;
/* VMs that have a process. */
uint32_t vm_host_running(const struct vm_host *host);

bool vm_host_find(const struct vm_host *host, const struct ppn_request_id *id,
                  struct ppn_vm_info *info);
/* The data for a login to the guest. */
struct vm_guest {
    char user[PPN_USER_MAX + 1];
    uint8_t login_secret[32];  /* vm_login.h */
    struct vm_address address; /* not set: it has no network card */
};
/* NOT_FOUND: no such VM, or its record is damaged. Else as vm_keys_need. */
enum ppn_error vm_host_guest(struct vm_host *host, const struct ppn_request_id *id,
                             struct vm_guest *guest, struct ppn_failure *failure) PPN_CHECK;

/* At most `capacity` VMs, those in the trash and damaged ones included; returns how many there are:
 * PPN_VMS_MAX at most. */
uint32_t vm_host_list(const struct vm_host *host, struct ppn_vm_info *infos, uint32_t capacity);
/* Whether a VM uses this image as its base. */
bool vm_host_uses_image(const struct vm_host *host, const struct ppn_hash *hash);

struct vm_host_usage {
    uint64_t memory_bytes;  /* of all VMs that run, are about to, or should, with overhead */
    uint64_t waiting_bytes; /* the part for VMs that wait to start */
    uint64_t disk_bytes;    /* by how much overlays may still grow */
    uint32_t vcpus, vm_count;
    bool windows; /* one of the VMs that count for memory_bytes is slow to shut down */
};
struct vm_host_usage vm_host_usage(const struct vm_host *host);
/* The free bytes of the VMs' disk at this moment, less what their overlays may still take. */
uint64_t vm_host_disk_free(const struct vm_host *host);

/* The serial log, written by QEMU itself; kept to about VM_CONSOLE_LOG_MAX. Offsets also count the
 * bytes that were cut off. A read at such an offset continues at the oldest remaining byte. Returns
 * bytes read (0: nothing new, poll again) and the next offset. It blocks: see vm_log_jobs.h. */
enum {
    VM_CONSOLE_LOG_MAX = 4 * 1024 * 1024,
    VM_CONSOLE_MEMORY_MAX = 1024 * 1024 /* in its place, for an encrypted VM */
};
enum ppn_error vm_host_log_read(struct vm_host *host, const struct ppn_request_id *id,
                                uint64_t offset, uint8_t *bytes, size_t capacity, size_t *size,
                                uint64_t *next_offset) PPN_CHECK;

/* The serial console, shared by up to VM_CONSOLE_VIEWERS_MAX at once. Output since the attachment
 * comes through on_output; on_end once, when the VM ended: the viewer ends with it. */
enum ppn_error vm_host_console_attach(struct vm_host *host, const struct ppn_request_id *id,
                                      const struct vm_viewer_handler *handler, void *context,
                                      struct vm_viewer **viewer,
                                      struct ppn_failure *failure) PPN_CHECK;
/* Attaches to the guest's channel port. It carries raw bytes between a program in the guest and a
 * member, without a network. BUSY: it is in use. NOT_FOUND: an older QEMU process has no such
 * port. */
enum ppn_error vm_host_channel_attach(struct vm_host *host, const struct ppn_request_id *id,
                                      const struct vm_viewer_handler *handler, void *context,
                                      struct vm_viewer **viewer,
                                      struct ppn_failure *failure) PPN_CHECK;
