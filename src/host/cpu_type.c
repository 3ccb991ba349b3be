// SPDX-License-Identifier: ISC
#include <string.h>

#include "host/host_read.h"
#include "host/kvm.h"

/* The flags of /proc/cpuinfo that each generation adds. The flags decide rather than the model
 * number, because a Pentium or an i3 lacks some flags of its generation. */
static const char *const added[PPN_CPU_TYPES][8] = {
    [PPN_CPU_NEHALEM] = {"sse4_2", "popcnt"},
    [PPN_CPU_WESTMERE] = {"aes", "pclmulqdq"},
    [PPN_CPU_SANDY_BRIDGE] = {"avx", "xsave", "xsaveopt", "rdtscp", "pcid"},
    [PPN_CPU_IVY_BRIDGE] = {"f16c", "rdrand", "fsgsbase", "smep", "erms"},
    [PPN_CPU_HASWELL] = {"avx2", "bmi1", "bmi2", "fma", "movbe", "abm", "invpcid"},
    [PPN_CPU_BROADWELL] = {"adx", "rdseed", "smap", "3dnowprefetch"},
};

enum ppn_cpu_type host_cpu_type(const char *root)
{
    char cpuinfo[HOST_TEXT_MAX];
    enum ppn_cpu_type best = PPN_CPU_DEFAULT;
    if (!host_read_start(root, "/proc/cpuinfo", cpuinfo) || !strstr(cpuinfo, ": GenuineIntel\n"))
        return best;
    const char *line = strstr(cpuinfo, "\nflags");
    for (enum ppn_cpu_type type = PPN_CPU_NEHALEM; line && type < PPN_CPU_TYPES; best = type++)
        for (const char *const *flag = added[type]; *flag; flag++)
            if (!host_has_flag(line + 1, *flag))
                return best;
    return best;
}
