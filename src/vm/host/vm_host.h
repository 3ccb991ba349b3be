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
 * console.log in the runtime folder (vm/host/state/vm_runtime.h).
 *
 * By itself, vm_host starts the VMs that should run and do not (vm_start.h), resumes guests that a
 * full disk paused, and empties the trash. No file of a VM that ran is deleted in any other way. */

#include "lib/base/error.h"
#include "lib/base/slice.h"
#include "lib/base/time.h"
#include "lib/model/vm.h"
#include "lib/image/image_format.h"
#include "vm/core/vm_msg.h"
#include "vm/host/vm_care.h"
#include "vm/host/running/vm_command.h"
#include "vm/host/state/vm_host_types.h"
#include "vm/host/vm_preparation.h"
#include "vm/host/state/vm_resources.h"
#include "vm/net/vm_pool.h"
#include "vm/net/vm_published.h"
#include "vm/qemu/vm_console.h"
#include "vm/qemu/vm_image.h"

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

/* Replaces the ownership in the VM's record. No launch begins before that is on the disk. That of a
 * damaged VM is only listed. */
enum ppn_error vm_host_own(struct vm_host *host, const struct ppn_request_id *id,
                           const struct ppn_vm_ownership *ownership) PPN_CHECK;

/* Why VMs here lack full isolation or a network, for `ppn status`; "": no problem. */
const char *vm_host_warning(const struct vm_host *host);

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
/* As kill, but QEMU gets a few seconds to store its bitmaps. It is not for a guest that may also be
 * running elsewhere. */
enum ppn_error vm_host_quit(struct vm_host *host, const struct ppn_request_id *id) PPN_CHECK;
/* Whether the VM's QEMU has been forced off, but has not ended yet. */
bool vm_host_is_dying(const struct vm_host *host, const struct ppn_request_id *id);
enum ppn_error vm_host_remove(struct vm_host *host, const struct ppn_request_id *id) PPN_CHECK;
/* Removes a copy that must not run here, without waiting for its guest to shut down. The trash
 * shows the reason, if there is one; the string must stay valid. */
enum ppn_error vm_host_disown(struct vm_host *host, const struct ppn_request_id *id,
                              const char *reason) PPN_CHECK;
/* Does the same for a copy from before the VM's removal, which had this revision. */
enum ppn_error vm_host_remove_again(struct vm_host *host, const struct ppn_request_id *id,
                                    const char *reason, uint32_t revision) PPN_CHECK;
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

/* REFUSED after vm_host_off, with the message for people. */
enum ppn_error vm_host_check_on(const struct vm_host *host, struct ppn_failure *failure) PPN_CHECK;
/* VMs that have a process. */
uint32_t vm_host_running(const struct vm_host *host);

bool vm_host_find(const struct vm_host *host, const struct ppn_request_id *id,
                  struct ppn_vm_info *info);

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

/* The serial log, written by QEMU itself; kept to about VM_CONSOLE_LOG_MAX. Offsets also count the
 * bytes that were cut off. A read at such an offset continues at the oldest remaining byte. Returns
 * bytes read (0: nothing new, poll again) and the next offset. It blocks: see vm_log_jobs.h. */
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

/* How many more ports this node can keep. Those of arriving VMs count, except those of `vm`. */
uint32_t vm_host_publication_room(const struct vm_host *host, const struct ppn_request_id *vm);
