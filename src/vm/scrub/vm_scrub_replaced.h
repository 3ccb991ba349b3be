// SPDX-License-Identifier: ISC
#pragma once

/* Keeps the blocks that a repair is about to overwrite, each in the file scrub-replaced-OFFSET-TIME
 * in the VM's folder. Unreadable sectors are zeros there. */

#include "vm/job/vm_script.h"
#include "vm/scrub/helper/scrub_protocol.h"

enum { VM_REPLACED_DAYS = 90 };

/* An operation of a script. It durably saves the blocks of the batch that have `to_write`. */
void vm_replaced_save(struct vm_script *script, const struct scrub_block *batch, uint32_t count);
/* A step. It deletes the files that are older than VM_REPLACED_DAYS. */
void vm_replaced_expire(struct vm_script *script);
