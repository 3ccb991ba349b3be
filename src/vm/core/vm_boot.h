// SPDX-License-Identifier: ISC
#pragma once

/* Finds the likely cause when a guest does not boot. Pure. The host cannot see inside a guest, so
 * it samples what is visible from outside until the guest reports that it is ready. A diagnosis is
 * only information for the user: each sample replaces it, and it never stops a VM. A slow guest is
 * not a problem as long as it makes progress.
 *
 * A guest without cloud-init never reports. It is up when it uses its IPv4 address, shows no trace
 * of cloud-init, and its boot has settled. A DHCP lease alone is not enough, because an initramfs
 * may obtain a lease long before cloud-init starts. */

#include <stdint.h>

#include "lib/base/slice.h"
#include "lib/base/time.h"
#include "lib/model/vm.h"

enum {
    VM_BOOT_SECTORS_BYTES = 16 * 1024, /* every boot loader reads more than this */
    VM_BOOT_CONSOLE_BYTES = 64 * 1024, /* this much of the console's end is searched */
    VM_BOOT_NO_LOADER_S = 20,          /* time without progress after the boot sector */
    VM_BOOT_HUNG_S = 180,              /* time without progress before the first write */
    /* after this long without a reset, earlier resets no longer count */
    VM_BOOT_CALM_S = 120,
    /* after this long without progress, the next guest may start */
    VM_BOOT_QUIET_S = 3,
    VM_BOOT_SLOW_S = 600,
    VM_BOOT_RESETS_MAX = 3 /* consecutive resets, without cloud-init in between */
};

/* A boot without a login prompt counts as finished ("settled") when the guest has almost stopped
 * reading its disk, or when cloud-init would have started long ago. */
enum {
    VM_BOOT_IDLE_BYTES = 256 * 1024,
    VM_BOOT_IDLE_S = 15,
    VM_BOOT_SETTLED_S = 90, /* counted from the guest's first packet */
    /* a guest that is idle and silent this long will not request an address */
    VM_BOOT_SILENT_S = 60,
    VM_BOOT_EMULATED = 4 /* the three times above are multiplied by this without KVM */
};

/* What the host has seen on the guest's first network interface, as bits. */
enum vm_boot_sign {
    VM_BOOT_LEASE = 1, /* the guest got its address by DHCP */
    VM_BOOT_IPV4 = 2,  /* it answers at its IPv4 address */
    VM_BOOT_IPV6 = 4   /* it answers at its IPv6 address, which only the seed names */
};

/* The counters count from the start of QEMU. The console contains only the current boot. */
struct vm_boot_sample {
    uint64_t read_bytes, written_bytes; /* read from and written to the guest's disk */
    uint64_t console_bytes;
    struct ppn_slice console; /* the end of the console log; borrowed */
};

/* How far the current boot has progressed, or may have progressed while no daemon was watching. */
enum vm_boot_stage {
    VM_BOOT_EARLY,  /* firmware, boot loader, kernel or initramfs */
    VM_BOOT_SYSTEM, /* cloud-init has begun */
    VM_BOOT_LOGIN,  /* a login prompt was shown */
    VM_BOOT_UP      /* the guest may have reported to an earlier daemon that it is ready */
};

struct vm_boot {
    enum vm_boot_stage stage;
    bool watched;                         /* the boot is still being sampled */
    bool reported;                        /* the guest said that this boot is finished */
    bool adopted;                         /* this boot began under an earlier daemon */
    bool slow;                            /* VM_BOOT_SLOW_S have passed */
    bool quiet;                           /* no progress for VM_BOOT_QUIET_S */
    uint32_t resets;                      /* resets since cloud-init last ran */
    bool rebase;                          /* the next sample is the one taken at a reset */
    uint64_t read_before, written_before; /* the counters' values from earlier boots */
    uint64_t progress;                    /* the sum of the last sample's counters */
    struct ppn_instant began, progressed;
    enum ppn_vm_problem problem;
    unsigned signs;           /* bits of enum vm_boot_sign */
    bool seeded;              /* the guest uses its seed, so it will report */
    bool cloud_init;          /* its console shows cloud-init, which may ignore the seed */
    bool prompt;              /* its console showed a login prompt */
    bool silent;              /* the guest has booted, but neither has nor requests an address */
    uint64_t busy_read;       /* read_bytes at the time `busy` */
    struct ppn_instant heard; /* when the first sign was seen */
    struct ppn_instant busy;  /* when the guest last read more than VM_BOOT_IDLE_BYTES */
};

struct vm_boot vm_boot_begin(struct ppn_instant now);
/* A stage never goes back within one boot. */
void vm_boot_reach(struct vm_boot *boot, enum vm_boot_stage stage);
/* Call it when the guest has restarted itself, which begins another boot. A sample must follow at
 * once. */
void vm_boot_reset(struct vm_boot *boot, struct ppn_instant now);
void vm_boot_diagnose(struct vm_boot *boot, struct ppn_instant now,
                      const struct vm_boot_sample *sample);

/* Notes what the guest sent on its network interface. It takes effect with the next sample. */
void vm_boot_hear(struct vm_boot *boot, struct ppn_instant now, enum vm_boot_sign sign);
/* Whether the guest uses its IPv4 address, but shows no sign of using its cloud-init seed. */
bool vm_boot_unseeded(const struct vm_boot *boot);
/* Whether an unseeded guest has finished its boot. Call it after vm_boot_diagnose. */
bool vm_boot_settled(const struct vm_boot *boot, struct ppn_instant now, bool kvm);
/* The new value of `silent` for a guest with a network interface. Call it after
 * vm_boot_diagnose. */
bool vm_boot_silent(const struct vm_boot *boot, struct ppn_instant now, bool kvm);

/* Whether the guest has got no further than its boot sector or UEFI, and so has nothing to save. */
bool vm_boot_in_firmware(const struct vm_boot_sample *sample);
