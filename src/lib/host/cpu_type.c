// SPDX-License-Identifier: ISC
#include "lib/host/cpu_type.h"

#include <string.h>

#include "lib/host/host_read.h"

/* The flags of /proc/cpuinfo that each generation adds. The flags decide rather than the model
 * number, because a Pentium or an i3 does not have all flags of its generation.
 *
 * `pcid` is not required. Linux hides it on Alder Lake and later unless the microcode is recent,
 * and it only affects speed, so a guest on such a machine runs without it. */
static const char *const added[PPN_CPU_TYPES][8] = {
    [PPN_CPU_NEHALEM] = {"sse4_2", "popcnt"},
    [PPN_CPU_WESTMERE] = {"aes", "pclmulqdq"},
    [PPN_CPU_SANDY_BRIDGE] = {"avx", "xsave", "xsaveopt", "rdtscp"},
    [PPN_CPU_IVY_BRIDGE] = {"f16c", "rdrand", "fsgsbase", "smep", "erms"},
    [PPN_CPU_HASWELL] = {"avx2", "bmi1", "bmi2", "fma", "movbe", "abm", "invpcid"},
    [PPN_CPU_BROADWELL] = {"adx", "rdseed", "smap", "3dnowprefetch"},
};

static enum ppn_cpu_type generation(const char *flags)
{
    enum ppn_cpu_type best = PPN_CPU_DEFAULT;

    for (enum ppn_cpu_type type = PPN_CPU_NEHALEM; type < PPN_CPU_TYPES; best = type++)
        for (const char *const *flag = added[type]; *flag; flag++)
            if (!host_has_flag(flags, *flag))
                return best;
    return best;
}

/* Returns the number in the first line that begins with `label`, or 0 if there is none. */
static uint64_t number(const char *cpuinfo, const char *label)
{
    const char *line = strstr(cpuinfo, label);
    const char *colon = line != NULL ? strchr(line, ':') : NULL;
    uint64_t value = 0;

    return colon != NULL && host_number(colon + 1, &value) ? value : 0;
}

/* The rule of Microsoft's HardwareReadiness.ps1. It also accepts a few Kaby Lake CPUs by their
 * platform ID, which /proc/cpuinfo does not show. */
static bool passes_windows_11(const char *cpuinfo, bool amd)
{
    enum { ZEN_FAMILY = 23, ZEN_1_DESKTOP = 1, ZEN_1_LAPTOP = 17 };
    enum { CORE_FAMILY = 6, LAST_OLD_MODEL = 95, SKYLAKE_SERVER = 85 };
    enum { KABY_LAKE_LAPTOP = 142, KABY_LAKE_DESKTOP = 158, KABY_LAKE_STEPPING = 9 };
    uint64_t family = number(cpuinfo, "\ncpu family\t"), model = number(cpuinfo, "\nmodel\t");

    if (amd)
        return family > ZEN_FAMILY ||
               (family == ZEN_FAMILY && model != ZEN_1_DESKTOP && model != ZEN_1_LAPTOP);
    if (family == CORE_FAMILY && (model == KABY_LAKE_LAPTOP || model == KABY_LAKE_DESKTOP))
        return number(cpuinfo, "\nstepping\t") != KABY_LAKE_STEPPING;
    return model > LAST_OLD_MODEL || (family == CORE_FAMILY && model == SKYLAKE_SERVER);
}

struct host_cpu host_cpu(const char *root)
{
    char cpuinfo[HOST_TEXT_MAX];
    struct host_cpu cpu = {0};
    const char *line =
        host_read_start(root, "/proc/cpuinfo", cpuinfo) ? strstr(cpuinfo, "\nflags") : NULL;
    if (line == NULL)
        return cpu;

    bool intel = strstr(cpuinfo, ": GenuineIntel\n") != NULL;
    cpu.amd = strstr(cpuinfo, ": AuthenticAMD\n") != NULL;
    cpu.windows_11 = (intel || cpu.amd) && passes_windows_11(cpuinfo, cpu.amd);
    if (intel)
        cpu.type = generation(line + 1);

    /* Every Intel CPU with AVX has PCID. In a VM, only its host could restore the flag. */
    cpu.old_microcode = cpu.type >= PPN_CPU_SANDY_BRIDGE && !host_has_flag(line + 1, "pcid") &&
                        !host_has_flag(line + 1, "hypervisor");
    return cpu;
}
