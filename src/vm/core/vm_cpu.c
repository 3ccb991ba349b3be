// SPDX-License-Identifier: ISC
#include "vm/core/vm_cpu.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/name.h"

/* A versioned CPU model is the same in every release of QEMU. These versions have no TSX. */
static const struct {
    const char *name;
    unsigned address_bits; /* as in the laptops of that generation */
} models[PPN_CPU_TYPES] = {
    [PPN_CPU_NEHALEM] = {"Nehalem-v2", 36},          [PPN_CPU_WESTMERE] = {"Westmere-v2", 36},
    [PPN_CPU_SANDY_BRIDGE] = {"SandyBridge-v2", 36}, [PPN_CPU_IVY_BRIDGE] = {"IvyBridge-v2", 36},
    [PPN_CPU_HASWELL] = {"Haswell-v4", 39},          [PPN_CPU_BROADWELL] = {"Broadwell-v4", 39},
};

/* The guest needs the first three features against Spectre and MDS. QEMU omits features that a
 * machine does not have, and does so silently with check=off. Without the deadline timer, the
 * guest's timers do not depend on the rate of the time stamp counter, which differs between
 * laptops. */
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

void vm_cpu_pool_add(struct vm_cpu_pool *pool, const char *name, const struct ppn_profile *member,
                     bool rented)
{
    /* A machine without a named type cannot receive a live guest, and a rented machine must not
     * limit the pool. */
    if (rented || !is_named(member->cpu_type))
        return;

    if (member->cpu_type > pool->newest)
        pool->newest = member->cpu_type;
    if (!is_named(pool->type) || member->cpu_type < pool->type) {
        pool->type = member->cpu_type;
        (void)ppn_text_copy(pool->oldest, sizeof(pool->oldest), name);
    }
}

const char *vm_cpu_pool_limit(const struct vm_cpu_pool *pool)
{
    return pool->type < pool->newest ? pool->oldest : NULL;
}

enum ppn_cpu_type vm_cpu_default_type(const struct vm_cpu_pool *pool, enum ppn_cpu_type own)
{
    return is_named(pool->type) && pool->type < own ? pool->type : own;
}

enum ppn_cpu_profile vm_cpu_default_profile(const struct ppn_demand *asked)
{
    /* If the owner requests a named model, it keeps its model number. The type `host` needs the
     * profile on AMD, and still has nested virtualisation with it. */
    bool applies = asked->windows && asked->cpu_profile == PPN_CPU_PROFILE_DEFAULT &&
                   !is_named(asked->cpu_type);
    return applies ? PPN_CPU_PROFILE_WINDOWS : asked->cpu_profile;
}

enum ppn_cpu_type vm_cpu_given(enum ppn_cpu_type asked, enum ppn_cpu_type best)
{
    return !is_named(asked) || asked < best ? asked : best;
}

bool vm_cpu_emulates_pcommit(const char *version)
{
    static const char before[] = "QEMU emulator version ";
    if (strncmp(version, before, strlen(before)) != 0)
        return false;

    /* QEMU 9.1 dropped the instruction and deprecated the property. */
    const char *number = version + strlen(before);
    return (number[0] >= '1' && number[0] <= '8' && number[1] == '.') ||
           strncmp(number, "9.0.", strlen("9.0.")) == 0;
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
        append(text, ",+pcid"); /* optional too; PCID makes the defence against Meltdown cheap */
    if (request->hyperv && request->kvm)
        append(text, ENLIGHTENMENTS);
}

static void add_windows_profile(const struct vm_cpu_request *request,
                                char text[static VM_CPU_MODEL_TEXT])
{
    /* Windows 11 checks only the family, model and stepping, and rejects those of every named type.
     * These values are from the oldest laptops that it supports, the 8th generation of Core. */
    if (is_named(request->type) && request->machine.windows_11)
        append(text, ",model=142,stepping=10");

    /* Windows starts Hyper-V when it sees VMX or SVM, and then often fails to boot. The named types
     * have neither feature, and a user who chooses `host` wants them. */
    if (request->type == PPN_CPU_DEFAULT)
        append(text, ",-vmx,-svm");

    /* KVM emulates this Intel feature on AMD, where Windows does not expect it. On Intel it tells
     * Windows which mitigations it can skip. */
    if (!is_named(request->type) && request->machine.amd)
        append(text, ",-arch-capabilities");
}

void vm_cpu_for_boot(const struct vm_cpu_request *request, uint64_t memory_bytes,
                     char text[static VM_CPU_MODEL_TEXT])
{
    char width[sizeof(",host-phys-bits=off,phys-bits=4294967295")];
    vm_cpu_model(request, text);
    if (request->profile == PPN_CPU_PROFILE_WINDOWS)
        add_windows_profile(request, text);
    if (!is_named(request->type)) {
        /* A guest with PCOMMIT could not move live to a newer QEMU. */
        if (!request->kvm && request->machine.pcommit)
            append(text, ",-pcommit");
        return;
    }
    unsigned bits = models[request->type].address_bits;
    (void)snprintf(width, sizeof(width), ",host-phys-bits=off,phys-bits=%u", bits);
    if (memory_bytes + BESIDE_MEMORY_BYTES <= (uint64_t)1 << bits)
        append(text, width);
    else if (request->kvm)
        append(text, ",host-phys-bits=on");
}
