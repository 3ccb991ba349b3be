// SPDX-License-Identifier: ISC
#pragma once

/* The differences between a plain and an encrypted VM when it is created, launched and read. Each
 * function accepts both kinds, so callers do not have to check. Errors include those of
 * vm_keys_need. */

#include "lib/base/error.h"
#include "vm/core/vm_msg.h"
#include "vm/guest/vm_fat.h"
#include "vm/guest/vm_login.h"
#include "vm/qemu/vm_launch.h"
#include "vm/secret/vm_seed_crypt.h"

_Static_assert((int)VM_SEED_CLEAR_BYTES == (int)VM_FAT_BYTES, "the complete seed is sealed");

struct vm_host;

/* Calls vm_launch, adding the key, decrypted seed and log in memory that an encrypted VM needs. */
enum ppn_error vm_host_launch(struct vm_host *host, const struct vm_launch *launch,
                              struct os_child **child, struct ppn_failure *failure) PPN_CHECK;

/* The folder that has the VM's console.log, for vm_log.h. `directory` is the VM's own folder. */
struct vm_log_folder {
    char path[VM_PATH_MAX + 1];
};
struct vm_log_folder vm_host_log_folder(const struct vm_host *host, const struct vm_record *record,
                                        const char *directory);

/* Builds seed.img, of vm_seed_bytes, for a record from vm_host_new_record. `copied` is as in struct
 * vm_seed. */
enum ppn_error vm_host_new_seed(struct vm_host *host, const struct vm_record *record,
                                const struct ppn_vm_spec *spec, bool copied,
                                uint8_t file[static VM_SEED_BYTES_MAX],
                                struct ppn_failure *failure) PPN_CHECK;

/* Creates a new encrypted VM's key unless its config has one, and encrypts its login secret. */
enum ppn_error vm_host_lock_record(struct vm_host *host, struct vm_record *record,
                                   struct ppn_failure *failure) PPN_CHECK;

/* Renews the layout tag of `next`, if its disks differ from those of the stored config `old`. */
enum ppn_error vm_host_tag_layout(struct vm_host *host, const struct ppn_vm_config *old,
                                  struct ppn_vm_config *next,
                                  struct ppn_failure *failure) PPN_CHECK;

/* Returns the VM's login secret as plaintext. The caller wipes it. */
enum ppn_error vm_host_login_secret(struct vm_host *host, const struct vm_record *record,
                                    uint8_t secret[static VM_LOGIN_SECRET],
                                    struct ppn_failure *failure) PPN_CHECK;
