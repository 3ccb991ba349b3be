// SPDX-License-Identifier: ISC
#pragma once

/* Encrypts or decrypts the state of a TPM. swtpm reads no state that was stored with another key or
 * with none, so one swtpm hands the state to a second one, as in a live move. */

#include "lib/base/error.h"
#include "lib/base/slice.h"
#include "pool/keys/vm_key.h"

/* `from` and `to` are keys of VMs, or NULL for no encryption. Both states pass through a temporary
 * folder inside `scratch`, so pass the runtime folder, which is in memory, if there is one. The
 * caller frees *bytes. It blocks. */
enum ppn_error vm_tpm_recode(const char *scratch, struct ppn_slice state, const struct vm_key *from,
                             const struct vm_key *to, uint8_t **bytes, size_t *size,
                             struct ppn_failure *failure) PPN_CHECK;
