// SPDX-License-Identifier: ISC
#pragma once

/* The firmware files of a VM that boots by UEFI. All VMs share OVMF's code (lib/model/ovmf.h). Each has
 * its own variables, such as its boot entries, in its folder. `root` is a prefix for OVMF's paths,
 * so that tests can use their own files; "" is the real system. */

#include "lib/base/error.h"
#include "lib/base/slice.h"
#include "lib/model/vm_firmware_state.h"

/* Code and variables together fill one flash chip, whose layout is built into the code. */
enum { VM_UEFI_FLASH_BYTES = 4 * 1024 * 1024 };

/* Creates the variables of a new VM, durably. Call it in a worker thread. */
enum ppn_error vm_uefi_create(const char *root, const char *directory,
                              struct ppn_failure *failure) PPN_CHECK;

/* Checks that the VM in this directory can start; a failure has the cause and the next step. It
 * repairs nothing, since new variables would hide that the guest has lost its settings. */
enum ppn_error vm_uefi_check(const char *root, const char *directory,
                             struct ppn_failure *failure) PPN_CHECK;

/* The program of vm/uefi/fallback_loader.c, which goes onto the seed. It is empty on a machine that
 * runs no VMs; the machine that starts the VM then adds it. */
struct ppn_slice vm_uefi_fallback_loader(void);
