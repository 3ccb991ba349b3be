// SPDX-License-Identifier: ISC
#pragma once

/* The TPM 2.0 of a VM: one swtpm beside each QEMU (docs/internals/vms.md).
 *
 *   create --> tpm.state --start--> tpm/tpm2-00.permall, which swtpm replaces by rename
 *                  ^                          |
 *                  +-- revert, arrival        +-- save --> tpm.last
 *
 * Invariants:
 * - Only `create` makes a new TPM. swtpm would create one whenever it finds no state, so it is
 *   never started without a complete state.
 * - swtpm has no listening socket. It has one end of a socket pair, and QEMU has the other.
 * - swtpm does not outlive QEMU, and needs no ppn-node.
 *
 *   what fails         then
 *   ppn-node           nothing
 *   QEMU               the kernel kills swtpm; the state has every command that was answered
 *   swtpm              the guest keeps running without a TPM, and the VM's reason says so
 *   the power          swtpm does not sync, so the last seconds may be lost. If the file system
 *                      tears the file, the VM does not start, and names tpm.last
 *   the disk is full   the guest's command fails, and the old state stays */

#include "lib/os/os_child.h"

#define VM_TPM_LAST "tpm.last"

/* Each `key` below is that of an encrypted VM, or NULL. With it, swtpm encrypts all that it stores. */
struct vm_key;

/* Creates the state of a new TPM, durably. Call it in a worker thread. */
enum ppn_error vm_tpm_create(const char *directory, const struct vm_key *key,
                             struct ppn_failure *failure) PPN_CHECK;

/* The descriptors that QEMU must inherit and the caller must close. swtpm lives as long as any
 * process has `lifeline` open. */
struct vm_tpm_ends {
    int control, lifeline;
};
/* Starts swtpm with the user and the control group of `qemu`, on the state in its directory. The
 * caller holds the VM's lock. */
enum ppn_error vm_tpm_start(struct os_loop *loop, const struct os_child_config *qemu,
                            const struct vm_key *key, struct vm_tpm_ends *ends,
                            struct ppn_failure *failure) PPN_CHECK;
bool vm_tpm_alive(const char *directory);

/* Syncs the state, and copies it to VM_TPM_LAST if it is complete. Call it in a worker thread. */
enum ppn_error vm_tpm_save(const char *directory, struct ppn_failure *failure) PPN_CHECK;
