// SPDX-License-Identifier: ISC
#include "vm/core/vm_cpu.h"

#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/features.h"

/* A versioned CPU model is the same in every release of QEMU. These versions have no TSX. */
static const struct {
    const char *name;
    unsigned address_bits; /* of the laptops of that generation */
} models[PPN_CPU_TYPES] = {
    [PPN_CPU_NEHALEM] = {"Nehalem-v2", 36},          [PPN_CPU_WESTMERE] = {"Westmere-v2", 36},
    [PPN_CPU_SANDY_BRIDGE] = {"SandyBridge-v2", 36}, [PPN_CPU_IVY_BRIDGE] = {"IvyBridge-v2", 36},
    [PPN_CPU_HASWELL] = {"Haswell-v4", 39},          [PPN_CPU_BROADWELL] = {"Broadwell-v4", 39},
};

/* The guest needs the first three against Spectre and MDS. QEMU leaves out what a machine lacks,
 * and with check=off does so silently. Without the deadline timer, the guest's timers do not depend
 * on the rate of the time stamp counter, which differs between laptops. */
#define FOR_EACH_MODEL ",+stibp,+ssbd,+md-clear,+kvm-pv-unhalt,-tsc-deadline,check=off"

/* hv-frequencies and hv-reenlightenment are left out: they tie the guest to one TSC rate. */
#define ENLIGHTENMENTS                                                                             \
    ",hv-relaxed=on,hv-vapic=on,hv-spinlocks=0xfff,hv-time=on,hv-vpindex=on,hv-synic=on,"          \
    "hv-stimer=on"

/* What q35 maps beside the memory: 2 GiB below 4 GiB, 32 GiB for PCI, and the rounding. */
#define BESIDE_MEMORY_BYTES ((uint64_t)36 << 30)

static bool is_named(enum ppn_cpu_type type)
{
    return type >= PPN_CPU_NEHALEM;
}

enum ppn_cpu_type vm_cpu_shared(enum ppn_cpu_type so_far, const struct ppn_profile *member,
                                bool rented)
{
    /* An older node could neither run such a VM nor hold its replica. */
    if ((member->features & PPN_FEATURE_CPU_TYPES) == 0)
        return PPN_CPU_DEFAULT;
    /* A machine with no named type takes no live guest; a rented one must not limit the pool. */
    if (rented || !is_named(member->cpu_type))
        return so_far;
    return member->cpu_type < so_far ? member->cpu_type : so_far;
}

enum ppn_cpu_type vm_cpu_given(enum ppn_cpu_type asked, enum ppn_cpu_type best)
{
    return asked < best ? asked : best;
}

enum ppn_cpu_type vm_cpu_type_of(const char *model)
{
    for (enum ppn_cpu_type type = PPN_CPU_NEHALEM; type < PPN_CPU_TYPES; type++)
        if (strcmp(models[type].name, model) == 0)
            return type;
    return PPN_CPU_HOST;
}

static void append(char text[static VM_CPU_MODEL_TEXT], const char *more)
{
    size_t used = strlen(text), size = strlen(more) + 1;
    PPN_ASSERT(used + size <= VM_CPU_MODEL_TEXT);
    memcpy(text + used, more, size);
}

void vm_cpu_model(const struct vm_cpu_request *request, char text[static VM_CPU_MODEL_TEXT])
{
    PPN_ASSERT(request->type < PPN_CPU_TYPES);
    text[0] = 0;
    if (is_named(request->type)) {
        append(text, models[request->type].name);
        append(text, FOR_EACH_MODEL);
    } else if (request->kvm) {
        append(text, request->host && request->host[0] ? request->host : "host");
    } else {
        append(text, "max,la57=off"); /* five levels of page tables only slow emulation down */
    }
    if (request->type >= PPN_CPU_SANDY_BRIDGE)
        append(text, ",+pcid"); /* it makes the guest's defence against Meltdown cheap */
    if (request->hyperv && request->kvm)
        append(text, ENLIGHTENMENTS);
}

void vm_cpu_for_boot(const struct vm_cpu_request *request, uint64_t memory_bytes,
                     char text[static VM_CPU_MODEL_TEXT])
{
    char width[sizeof(",host-phys-bits=off,phys-bits=4294967295")];
    vm_cpu_model(request, text);
    if (!is_named(request->type)) {
        if (!request->kvm)
            append(text, ",-pcommit"); /* no real CPU has it, and QEMU 10 does not emulate it */
        return;
    }
    unsigned bits = models[request->type].address_bits;
    (void)snprintf(width, sizeof(width), ",host-phys-bits=off,phys-bits=%u", bits);
    if (memory_bytes + BESIDE_MEMORY_BYTES <= (uint64_t)1 << bits)
        append(text, width);
    else if (request->kvm)
        append(text, ",host-phys-bits=on");
}
