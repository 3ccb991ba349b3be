// SPDX-License-Identifier: ISC
#pragma once

/* The record of a VM on this node: STATE/vms/UUID/record.json, beside the VM's disk (vm_file.h).
 * The vm core is the only one that changes it. It is written when disk and seed exist, so a
 * directory without a record is a VM that was never finished. */

#include <stdbool.h>
#include <stdint.h>

#include "base/id.h"
#include "base/publication.h"
#include "base/vm.h"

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

struct vm_record {
    struct ppn_request_id id;
    struct ppn_vm_config config;
    struct ppn_vm_ownership ownership;
    struct ppn_vm_status status;
    uint32_t slot;     /* 0..PPN_VMS_MAX-1, unique on this node: user id and name of the tap */
    bool kvm;          /* false: emulated */
    bool want_running; /* the owner's wish; a crash or a power cut does not change it */
    bool removing;     /* it is being moved to the trash, or deleted from it */
    bool served;       /* ran once; before that, a failure makes the request try another node */
    enum vm_disk disk;
    enum vm_setup setup;
    uint32_t trash_hours;     /* hours in the trash, counted while ppn-node ran */
    uint8_t login_secret[32]; /* vm_login.h; of this VM alone */
};
