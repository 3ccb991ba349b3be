// SPDX-License-Identifier: ISC
#pragma once

#include "cli/vm/decrypt_source.h"
#include "cli/vm/export_file.h"
#include "pool/keys/vm_key.h"

/* Uses the confined qemu-img to write the guest's disk as an unencrypted qcow2 into the empty file,
 * starting at offset `start`. On failure it prints the reason and returns false. */
bool decrypt_disk(struct decrypt_source *source, const struct vm_key *key,
                  const struct export_file *output, uint64_t start);
