// SPDX-License-Identifier: ISC
#pragma once

/* Asks QEMU for its version, which decides the -cpu of an emulated guest (vm/core/vm_cpu.h). */

struct vm_host;
struct vm_record;

/* Whether this VM's launch must wait for QEMU's version, in which case it resumes automatically. A
 * QEMU that does not answer is assumed to be recent, and the launch then reports its error. */
bool vm_qemu_version_awaited(struct vm_host *host, const struct vm_record *record);
