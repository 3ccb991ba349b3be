// SPDX-License-Identifier: ISC
#pragma once

/* Reads a VM's firmware state (lib/model/vm_firmware_state.h) from its folder, even while the guest changes it.
 * The functions block. */

#include "lib/base/error.h"
#include "lib/model/vm_firmware_state.h"

/* Reads the file as it was at one instant; the caller frees *bytes. Fails with NOT_FOUND if the
 * file is missing, with CORRUPT if it is incomplete, and with BUSY if it changed during every
 * attempt. */
enum ppn_error vm_firmware_state_read(const char *directory, enum vm_firmware_state which,
                                      uint8_t **bytes, size_t *size,
                                      struct ppn_failure *failure) PPN_CHECK;
/* The same for a copy under another name, such as that of a snapshot. */
enum ppn_error vm_firmware_state_read_copy(const char *directory, enum vm_firmware_state which,
                                           const char *name, uint8_t **bytes, size_t *size,
                                           struct ppn_failure *failure) PPN_CHECK;

/* Returns a number that changes whenever the file does. It is cheap enough for the event loop. */
uint64_t vm_firmware_state_stamp(const char *directory, enum vm_firmware_state which);
