// SPDX-License-Identifier: ISC
#pragma once

/* VMs that release 0.1.0 created (docs/reference/versions.md). Their guests have an address that no
 * other machine can reach, and do not know the keys of `ppn ssh`. Such a VM gets an address of the
 * pool when it starts, and a seed that tells its guest so. daemon/migrate.h writes its record. */

#include "lib/base/error.h"
#include "lib/base/slice.h"
#include "vm/core/vm_msg.h"
#include "vm/guest/vm_login.h"

enum { VM_LEGACY_UID_BASE = 210000 };   /* 0.1.0 ran the QEMU of slot N as this user plus N */
#define VM_LEGACY_SEED "seed-0.1.0.img" /* the original seed, beside the disk */

/* Only VMs of 0.1.0 have no login secret. */
bool vm_is_legacy(const uint8_t login_secret[static VM_LOGIN_SECRET]);
bool vm_legacy_lacks_address(const struct vm_record *record);

/* Fills image (VM_FAT_BYTES) with the seed `old`, changed so that the guest takes this address. The
 * instance id and the user-data stay, so no step of the first boot runs again. Fails with INVALID
 * if 0.1.0 did not write `old`. Pure. */
enum ppn_error vm_legacy_seed(struct ppn_slice old, const struct vm_address *address,
                              uint8_t *image) PPN_CHECK;

/* Writes vm_legacy_seed's result into the VM's directory; it does nothing for newer VMs. Call it
 * before each launch, because the seed is not synced. */
enum ppn_error vm_legacy_renew_seed(const char *directory, const struct vm_record *record,
                                    struct ppn_failure *failure) PPN_CHECK;
