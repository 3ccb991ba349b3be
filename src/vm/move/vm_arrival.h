// SPDX-License-Identifier: ISC
#pragma once

/* A VM that comes to this machine with a disk: by a move, or as a clone or an import. It grows in
 * STATE/incoming/ID and is in no list, but has its slot, its memory, its disk space and its base
 * image from the start. Nothing that comes is trusted.
 *
 *   open --> the caller writes layer 0 --> take(0) --> layer 1 --> take(1) ... --> unpack --+
 *                                                                                           |
 *          a VM of this host <-- accept <--+------------------------------------------------+
 *                                          +-- the source's `send` <-- listen <-------------+
 *
 * Invariants: the guest executes nothing before `accept`. The folder becomes a VM by one rename.
 *
 *   what dies                 then
 *   anything, before accept   vm_host_restore finds the arrival; `find` it, and go on or discard it
 *   anything, in take         the layer is still there: take it again
 *   ppn-node, after listen    QEMU waits, with the guest or without: `accept`, `hang_up`, `discard`
 *   QEMU, after `send` ended  `accept` boots the guest from its disk, which is complete
 *   anything, in accept       it is a VM of this host, or still an arrival: accept it again
 *
 * Steps are as in vm_departure.h. An arrival belongs to the host: it stays until it is accepted or
 * discarded, and vm_host_close frees it without calling `done`. */

#include "vm/move/vm_departure.h"

struct vm_arrival;

/* Whether a VM with this record can stand beside the VMs of this host. `open` asks it too. */
enum ppn_error vm_arrival_check(const struct vm_host *host, const struct vm_record *record,
                                struct ppn_failure *failure) PPN_CHECK;

/* A VM that moves here. `record` is from vm_departure_record. kvm and isolation are the caller's
 * decision, as is whether there is room. The base image may come later, before take(0). EXISTS: it
 * arrives already, or is here, unless as a released or superseded copy in the trash. INVALID,
 * VERSION, FULL. */
struct vm_arriving {
    struct ppn_request_id id;
    struct ppn_slice record;
    bool kvm;
    enum ppn_isolation isolation;
};
enum ppn_error vm_arrival_open(struct vm_host *host, const struct vm_arriving *arriving,
                               struct vm_arrival **arrival, struct ppn_failure *failure) PPN_CHECK;
/* A new VM, with a new address, login secret and seed; prepare->done is not used. It needs no
 * `unpack`. A zero image hash means that the disk needs no base image; disk_bytes must be set. With
 * UEFI it gets new variables unless the caller puts VM_UEFI_VARS into the folder before take(0). The
 * state of a TPM must be put there too. It is accepted as STOPPED. */
enum ppn_error vm_arrival_create(struct vm_host *host, const struct vm_prepare *prepare,
                                 struct vm_arrival **arrival,
                                 struct ppn_failure *failure) PPN_CHECK;

/* NULL: none. */
struct vm_arrival *vm_arrival_find(const struct vm_host *host, const struct ppn_request_id *id);
/* For the caller to decide about after a restart. Returns how many. */
uint32_t vm_host_arrivals(const struct vm_host *host,
                          struct ppn_request_id ids[static VM_ARRIVALS_MAX]);

const struct vm_record *vm_arrival_record(const struct vm_arrival *arrival);
const char *vm_arrival_directory(const struct vm_arrival *arrival);
/* Where the caller puts a layer, or VM_LAYER_PACK. Other files of its own in the folder must have
 * names that begin with such a path; they are deleted at `accept`. */
void vm_arrival_path(const struct vm_arrival *arrival, uint32_t layer,
                     char path[static VM_PATH_MAX + 1]);

/* The layer is complete. Checks it, and makes it the disk (0) or commits it into the disk; then its
 * file is gone. In order, from 0. OK also if it was taken before. INVALID: it is no safe qcow2. */
void vm_arrival_take(struct vm_arrival *arrival, uint32_t layer, vm_done_fn *done, void *context);
/* As take(0), for a disk that this machine has checked already. It is neither read nor written. */
void vm_arrival_take_checked(struct vm_arrival *arrival, vm_done_fn *done, void *context);
/* How many layers were taken; durable. */
uint32_t vm_arrival_layers(const struct vm_arrival *arrival);
/* Checks the pack and writes its files and its record, durably. A later pack replaces them. */
void vm_arrival_unpack(struct vm_arrival *arrival, vm_done_fn *done, void *context);

/* Starts a QEMU that waits for the guest on these two connected sockets, which it takes. All frozen
 * layers are taken, and the pack is unpacked. After `done` the source may send. */
void vm_arrival_listen(struct vm_arrival *arrival, const struct vm_machine *machine, int disk_fd,
                       int memory_fd, vm_done_fn *done, void *context);
/* Ends that QEMU, if there is one, so that layers can be taken again. It may interrupt `listen`. */
void vm_arrival_hang_up(struct vm_arrival *arrival, vm_done_fn *done, void *context);

/* Whether it has a disk and the files of a pack, so that `accept` can take it. */
bool vm_arrival_is_whole(const struct vm_arrival *arrival);
/* For people: whether a QEMU waits, so that `accept` will let the guest go on and not boot it. */
bool vm_arrival_has_guest(const struct vm_arrival *arrival);
/* Just before `accept`: a VM that is pinned to a node is pinned to this one from now on. */
void vm_arrival_pin(struct vm_arrival *arrival, const char *node);
/* Likewise: other published ports, and whether it is to start. */
void vm_arrival_amend(struct vm_arrival *arrival, const struct ppn_vm_config *config, bool wanted);

/* Only once this node durably owns the VM. A guest that came live goes on at once, if the hook `may_run` agrees; another one
 * starts if it is wanted. A released copy in the trash is deleted, and a superseded one is set
 * aside. At success the VM is durably one of this host, and the arrival is freed. ownership NULL: the record has it already. */
void vm_arrival_accept(struct vm_arrival *arrival, const struct ppn_vm_ownership *ownership,
                       vm_done_fn *done, void *context);
/* At any time but in `accept`: ends its step without `done`, and its QEMU, and deletes the folder in
 * the background. The caller must not write there any more. NULL is allowed. */
void vm_arrival_discard(struct vm_arrival *arrival);
/* The caller goes away: `done` of the present step does not come. */
void vm_arrival_detach(struct vm_arrival *arrival);

/* Whether a guest could go on here, known before anything is copied. kvm: as for vm_arrival_open.
 * `done` gets CONFLICT with the cause if not. It asks QEMU, which takes a moment. *guest is
 * copied. */
struct vm_fitting;
enum ppn_error vm_host_fits(struct vm_host *host, const struct vm_machine *guest, bool kvm,
                            vm_done_fn *done, void *context, struct vm_fitting **fitting,
                            struct ppn_failure *failure) PPN_CHECK;
/* Before `done`, which then does not come. NULL is allowed. */
void vm_fitting_cancel(struct vm_fitting *fitting);
