// SPDX-License-Identifier: ISC
#pragma once

/* Chooses the CPU of a guest, and names it to QEMU. Pure.
 *
 * A guest moves live only to a machine that has each feature of its CPU, and no Intel generation
 * has all features of another: newer ones dropped MPX and TSX. So a new VM gets one of QEMU's named
 * models, the newest that all machines of the pool can give. */

#include <stdbool.h>
#include <stdint.h>

#include "base/cpu_type.h"
#include "base/facts.h"

enum { VM_CPU_MODEL_TEXT = 384 };

/* Finds the CPU type for a new VM. Start with the type in this machine's profile, and pass the
 * result back in for each member. PPN_CPU_DEFAULT means that the VM gets the CPU of its machine. */
enum ppn_cpu_type vm_cpu_shared(enum ppn_cpu_type so_far, const struct ppn_profile *member,
                                bool rented);

/* The type with which a VM boots under KVM on a machine that has `best` in its profile. */
enum ppn_cpu_type vm_cpu_given(enum ppn_cpu_type asked, enum ppn_cpu_type best);

/* The type of a running guest, from the cpu_model of its struct ppn_vm_hardware. */
enum ppn_cpu_type vm_cpu_type_of(const char *model);

struct vm_cpu_request {
    enum ppn_cpu_type type;
    bool kvm;
    const char *host; /* -cpu for the machine's own CPU, as the probe found it; NULL or "": host */
    bool hyperv;      /* add the Hyper-V enlightenments; only under KVM */
};

/* Writes the argument of -cpu with all features that such a guest may have. vm_machine_cpu starts
 * from this text, and removes what a running guest lacks. */
void vm_cpu_model(const struct vm_cpu_request *request, char text[static VM_CPU_MODEL_TEXT]);
/* The argument of -cpu for a guest that boots. */
void vm_cpu_for_boot(const struct vm_cpu_request *request, uint64_t memory_bytes,
                     char text[static VM_CPU_MODEL_TEXT]);
