// SPDX-License-Identifier: ISC
#pragma once

#include <string.h>

/* All guests are x86-64. `arch` is the output of `uname -m`, or "" while that is unknown. */
static inline bool ppn_arch_runs_vms(const char *arch)
{
    return arch[0] == '\0' || strcmp(arch, "x86_64") == 0;
}
