// SPDX-License-Identifier: ISC
#pragma once

#include "cli/vm/decrypt_source.h"
#include "cli/vm/export_file.h"
#include "encryption/keys/core/vm_key.h"

/* Writes the guest's disk as a plain qcow2 into the empty file, from `start` to its end, with the
 * confined qemu-img. False: it has printed why. */
bool decrypt_disk(struct decrypt_source *source, const struct vm_key *key,
                  const struct export_file *output, uint64_t start);
