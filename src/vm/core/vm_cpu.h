// SPDX-License-Identifier: ISC
#pragma once

/* Chooses the CPU of a guest, and names it to QEMU. Pure.
 *
 * A guest moves live only to a machine that has each feature of its CPU, and no Intel generation
 * has all features of another: newer ones dropped MPX and TSX. So a new VM gets one of QEMU's named
 * models, the newest that all machines of the pool can provide. */

#include <stdint.h>

#include "lib/model/cpu_type.h"
#include "lib/model/facts.h"
#include "lib/model/vm.h"

enum { VM_CPU_MODEL_TEXT = 384 };

/* What the members of a pool have in common. Start with zeros, and add each member. */
struct vm_cpu_pool {
    /* the newest type that all of the owner's Intel machines support, or DEFAULT */
    enum ppn_cpu_type type;
    enum ppn_cpu_type newest;      /* the newest type that any of those machines supports */
    char oldest[PPN_NAME_MAX + 1]; /* the first of those machines that supports only `type` */
};

void vm_cpu_pool_add(struct vm_cpu_pool *pool, const char *name, const struct ppn_profile *member,
                     bool rented);
/* Returns the machine that prevents new VMs from getting a newer type, or NULL. The result points
 * into `pool`. */
const char *vm_cpu_pool_limit(const struct vm_cpu_pool *pool);

/* The type for a new VM on a machine that has `own` in its profile. PPN_CPU_DEFAULT means that the VM
 * gets the CPU of its machine. */
enum ppn_cpu_type vm_cpu_default_type(const struct vm_cpu_pool *pool, enum ppn_cpu_type own);
/* Returns the CPU profile for a new VM. `asked` is the demand as the user requested it. */
enum ppn_cpu_profile vm_cpu_default_profile(const struct ppn_demand *asked);

/* The type with which a VM boots under KVM on a machine that has `best` in its profile. */
enum ppn_cpu_type vm_cpu_given(enum ppn_cpu_type asked, enum ppn_cpu_type best);

/* The type of a running guest, from the cpu_model of its struct ppn_vm_hardware. */
enum ppn_cpu_type vm_cpu_type_of(const char *model);

/* The facts about a machine that decide the CPU of a guest that boots there. */
struct vm_cpu_machine {
    bool amd, windows_11; /* as in struct host_cpu */
    bool pcommit;         /* the result of vm_cpu_emulates_pcommit */
};

/* Whether the QEMU that printed this for --version emulates PCOMMIT. */
bool vm_cpu_emulates_pcommit(const char *version);

struct vm_cpu_request {
    enum ppn_cpu_type type;
    bool kvm;
    const char *host; /* -cpu for the machine's own CPU, as probed; NULL or "" means "host" */
    bool hyperv;      /* add the Hyper-V enlightenments; only under KVM */
    /* Only for vm_cpu_for_boot. A guest that moves live brings its model number and its features. */
    enum ppn_cpu_profile profile;
    struct vm_cpu_machine machine;
};

/* Writes the argument of -cpu with all features that such a guest may have. vm_machine_cpu starts
 * from this text, and removes what a running guest does not have. */
void vm_cpu_model(const struct vm_cpu_request *request, char text[static VM_CPU_MODEL_TEXT]);
/* The argument of -cpu for a guest that boots. */
void vm_cpu_for_boot(const struct vm_cpu_request *request, uint64_t memory_bytes,
                     char text[static VM_CPU_MODEL_TEXT]);
