// SPDX-License-Identifier: ISC
#pragma once

/* The CPU type that a guest sees. The numbers are stored and sent; never change them. From NEHALEM
 * on they are generations of Intel's CPUs, each a superset of the one before. */
enum ppn_cpu_type {
    PPN_CPU_DEFAULT, /* a request lets the first node choose; a VM treats it as HOST */
    PPN_CPU_HOST,    /* the host's CPU, with nested virtualisation */
    PPN_CPU_NEHALEM,
    PPN_CPU_WESTMERE,
    PPN_CPU_SANDY_BRIDGE,
    PPN_CPU_IVY_BRIDGE,
    PPN_CPU_HASWELL,
    PPN_CPU_BROADWELL,
    PPN_CPU_TYPES
};

/* Adapts the CPU type to the guest's system. These numbers are stored and sent too. */
enum ppn_cpu_profile {
    PPN_CPU_PROFILE_DEFAULT,  /* a request lets the first node choose; a VM treats it as STANDARD */
    PPN_CPU_PROFILE_STANDARD, /* the CPU type without changes */
    PPN_CPU_PROFILE_WINDOWS   /* see add_windows_profile in vm/core/vm_cpu.c */
};
