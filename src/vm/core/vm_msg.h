// SPDX-License-Identifier: ISC
#pragma once

/* The record of a VM on this node: STATE/vms/UUID/record.json, beside the VM's disk (vm_file.h).
 * The vm core is the only one that changes it. It is written when disk and seed exist, so a
 * directory without a record is a VM that was never finished. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/id.h"
#include "lib/model/publication.h"
#include "lib/model/vm.h"

/* A disk that was booted may hold the person's data, so it is never made anew. */
enum vm_disk {
    VM_DISK_FRESH, /* never booted */
    VM_DISK_KEPT   /* in use */
};

/* What is known of cloud-init, beside `ready`. */
enum vm_setup {
    VM_SETUP_NONE,        /* nothing to tell */
    VM_SETUP_BEGUN,       /* it began the first boot, and has not finished it */
    VM_SETUP_INTERRUPTED, /* the VM was switched off in that time */
    VM_SETUP_FAILED       /* it reported errors at the last boot */
};

enum { VM_OVERLAYS_MAX = 8 };

/* Whether another machine has got parts of the top layer while it changed. */
enum vm_mirror {
    VM_MIRROR_NONE,
    VM_MIRROR_SENT,
    VM_MIRROR_LOST /* and QEMU died, so the layer may lack some of them */
};

/* How far a move away from this node has come (vm/migrate/vm_departure.h). Zeros: there is none. */
struct vm_transit {
    uint32_t overlays; /* on disk.qcow2 (vm_layer.h) */
    bool merging;      /* they go back into it; the guest stands for a moment at the end */
    bool sealed;       /* another node may own the VM: the guest must not start or go on */
    enum vm_mirror mirror;
};

/* The last span of epochs in which the VM changed owners only by moves (vm/disk/vm_vmgenid.h). */
struct vm_epochs {
    uint64_t first_epoch, last_epoch;
};

enum { VM_FIREWALL_TAG_SIZE = 32 };

struct vm_record {
    struct ppn_request_id id;
    struct ppn_vm_config config;
    struct ppn_vm_ownership ownership;
    struct vm_epochs moves;
    struct ppn_vm_status status;
    uint32_t slot;     /* 0..PPN_VMS_MAX-1, unique on this node: user id and name of the tap */
    bool kvm;          /* false: emulated */
    bool want_running; /* the owner's wish; a crash or a power cut does not change it */
    bool removing;     /* it is being moved to the trash, or deleted from it */
    bool served;       /* ran once; before that, a failure makes the request try another node */
    bool imported;     /* an import or a restore created it, so its data is older than the VM */
    enum vm_disk disk;
    enum vm_setup setup;
    uint32_t trash_hours;     /* hours in the trash, counted while ppn-node ran */
    uint8_t login_secret[32]; /* vm_login.h; of this VM alone */
    /* In its place, in an encrypted VM: the same, sealed with the VM's key. */
    uint8_t login_sealed[32 + PPN_ENCRYPTION_OVERHEAD];
    uint8_t firewall_tag[VM_FIREWALL_TAG_SIZE]; /* see vm/secret/vm_firewall_tag.h */
    struct vm_transit transit;
    bool encrypting; /* "ppn encrypt" has decided, and the new files may not have their names yet */
    /* The snapshot from before the last update that passed its check, or zeros. */
    struct ppn_request_id verified_update;
    /* For an entry in the trash that was made from a replica: the member that wrote this record. */
    struct ppn_node_id replica_source;
    /* The epoch in which its guest ran while the pool may have failed it over or removed it, or 0.
     * It counts only in that epoch, so a replica or a move does not pass it on. */
    uint64_t unconfirmed_epoch;
    /* The epoch in which no such run can have gone unnoticed, or 0. Older releases noticed none. */
    uint64_t accounted_epoch;
    /* For a disk that was set aside: the epoch that it had. It is 0 if an older release did that. */
    uint64_t aside_epoch;
};

/* Turns a copy of a VM's record into the record of a new entry in the trash. */
void vm_record_for_trash(struct vm_record *record);
/* Removes what an untrusted source must not choose for such an entry: its network group, its CDs and
 * USB devices, and its isolation. */
void vm_record_sanitize(struct vm_record *record, enum ppn_isolation isolation);

/* Its disk needs no base image. */
static inline bool vm_standalone(const struct vm_record *record)
{
    return ppn_hash_is_zero(&record->config.demand.image_hash);
}
