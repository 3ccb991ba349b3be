// SPDX-License-Identifier: ISC
#pragma once

/* Internal to this folder, and to vm/migrate and vm/replica, which build on an arrival. */

#include "vm/arrival/vm_arrival.h"
#include "vm/host/state/vm_folder.h"

/* The file in an arrival's folder that records how many layers were taken. */
#define VM_LAYERS_FILE "layers"

struct vm_arrival {
    struct vm_script script;
    struct vm_scope scope;
    struct vm_expected expected;
    uint32_t layers, layer;
    uint8_t *seed; /* of a new VM, until it is written */
    char *stored;  /* the text of the record, if that is known to be durable */
    bool accepting, has_guest, trusted;
    vm_done_fn *done; /* the callback of `accept` */
    void *context;

    int directory_fd;             /* for the paths of QEMU's sockets; -1 if not open */
    bool loaded;                  /* its QEMU has reported that it has the guest */
    struct vm_listener *listener; /* the listener of a live move, or NULL */
    void (*close_listener)(struct vm_listener *listener);
};

/* The file into which the layers go: disk.qcow2, or the overlay on a replica. */
static inline uint32_t vm_arrival_top(const struct vm_arrival *arrival)
{
    return arrival->expected.record.transit.overlays;
}

/* A step that stores the record if it has changed, and the seed of a new VM. */
void vm_arrival_write_record(struct vm_script *script);
/* The step for vm_arrival_trust. */
void vm_arrival_reset_variables(struct vm_script *script);
/* Fails with EXISTS if this host has files of the VM that the arrival must not replace. */
enum ppn_error vm_arrival_check_existing(const struct vm_host *host,
                                         const struct ppn_request_id *id,
                                         struct ppn_failure *failure) PPN_CHECK;
void vm_arrival_free(struct vm_arrival *arrival);
struct vm_arrival *vm_arrival_at(const struct vm_host *host, uint32_t index);
enum ppn_error vm_arrivals_restore(struct vm_host *host, struct ppn_failure *failure) PPN_CHECK;

/* ---- its QEMU (vm_arrival_qemu.c) ---- */

/* Closes all connections to the arrival's QEMU and to the source. */
void vm_arrival_disconnect(struct vm_arrival *arrival);
void vm_arrival_kill(const struct vm_arrival *arrival);
/* Kills the arrival's QEMU, and removes the guest's address from the network. */
void vm_arrival_drop_guest(const struct vm_arrival *arrival);
/* A step that connects to the arrival's QEMU, if there is one, and sets script->qmp. */
void vm_arrival_connect(struct vm_script *script);
/* Steps that drop the guest and wait until its QEMU has ended. The second disconnects first. */
void vm_arrival_end_guest(struct vm_script *script);
void vm_arrival_end_qemu(struct vm_script *script);
