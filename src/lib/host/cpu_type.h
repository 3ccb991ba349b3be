// SPDX-License-Identifier: ISC
#pragma once

/* The features that this machine's CPU can offer to guests. */

#include "lib/model/cpu_type.h"

struct host_cpu {
    /* the newest supported generation; DEFAULT if the CPU is not Intel, or too old */
    enum ppn_cpu_type type;
    bool amd;
    bool windows_11;    /* the CPU passes the processor check of Windows 11 */
    bool old_microcode; /* Linux has switched PCID off until the microcode is updated */
};

/* `root` is described in lib/host/facts.h. */
struct host_cpu host_cpu(const char *root);
