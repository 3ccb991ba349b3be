// SPDX-License-Identifier: ISC
#pragma once

/* Stores a VM's record beside its disk, in STATE/vms/UUID/record.json. It is text, so a person can
 * read and repair it. The folder and the VM's image are enough to run it, even if all other state
 * is lost. A write is atomic and works on a full disk. record.old.json is the previous version. */

#include "lib/base/error.h"
#include "lib/base/slice.h"
#include "vm/core/vm_msg.h"

/* A record has the lowest version whose readers can run the VM safely. PPN 0.2.0 reads version 1,
 * and leaves the other VMs alone. */
enum {
    VM_FILE_VERSION = 1,
    VM_FILE_UEFI_VERSION = 2,
    VM_FILE_MOVED_VERSION = 3, /* it changed hands, or its disk is not one overlay on an image */
    VM_FILE_DEVICES_VERSION = 4, /* it has CD drives, devices for Windows, or a TPM */
    VM_FILE_ENCRYPTED_VERSION = 5,
    VM_FILE_SEALED_VERSION = 6, /* it is sealed, is an app, or has a schedule of updates */
    VM_FILE_DISKS_VERSION = 7,  /* it has data disks */
    VM_FILE_WINDOWS_VERSION = 8, /* it has the CPU profile or the optional devices for Windows */
    VM_FILE_NETWORK_VERSION = 9, /* see ppn_demand_restricts_network */
    VM_FILE_MAX = 16384
};
#define VM_FILE_NAME "record.json"
#define VM_FILE_OLD  "record.old.json"

uint32_t vm_file_version(const struct vm_record *record);

/* The record as text; the caller frees it. NULL: out of memory. */
char *vm_file_text(const struct vm_record *record);

/* Pure. VERSION: a newer PPN wrote it; INVALID: the record is not valid. The text says what and
 * where. The fields of *record are set as far as they could be read. */
enum ppn_error vm_file_parse(struct ppn_slice text, struct vm_record *record,
                             struct ppn_failure *failure) PPN_CHECK;

/* Reads and checks VM_FILE_NAME or VM_FILE_OLD of this directory. NOT_FOUND: there is none. May
 * block: only at start-up, and once for a folder that has left. */
enum ppn_error vm_file_read(const char *directory, const char *name, struct vm_record *record,
                            struct ppn_failure *failure) PPN_CHECK;
/* In a worker thread. */
enum ppn_error vm_file_write(const char *directory, const char *text,
                             struct ppn_failure *failure) PPN_CHECK;
