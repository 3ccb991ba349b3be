// SPDX-License-Identifier: ISC
#pragma once

/* Tests how well KVM works on this machine. It is not enough that /dev/kvm opens: nested or
 * emulated virtualisation may be a thousand times too slow, or never reach the firmware. So there
 * are four levels:
 *
 *  device  /dev/kvm may be opened
 *  runs    a guest executed instructions, too slowly
 *  fast    a paged long-mode guest loop ran HOST_KVM_MIN_RATE steps per second of CPU time; the
 *          environment variable PPN_KVM_MIN_RATE lowers this limit
 *  boots   QEMU itself, with the accelerator and CPU string that VMs will get, ran a boot sector
 *          that printed on the serial port; the CPU strings are tried from the best one down
 *
 * The child `ppn-probe-kvm` tests the first three levels, and a QEMU child tests the last. Each
 * child is killed at its deadline. The daemon itself never uses KVM, because an ioctl there may
 * never return. The result `boots` is cached in a file. It is valid while the kernel release, the
 * QEMU version, the CPU model and the microcode stay the same.
 *
 * Only a measured speed counts against KVM. If `ppn-probe-kvm` fails in another way, the fault may
 * be its own. Then QEMU decides alone, with a boot sector that runs a long loop first. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/model/facts.h"
#include "lib/base/time.h"

struct os_loop;
struct host_kvm_probe;

enum {
    HOST_KVM_LOOP = 20000000, /* the loop ends after so many steps, */
    HOST_KVM_LOOP_MS = 200,   /* or after so much CPU time */
    HOST_KVM_MIN_RATE = 100000000,
    HOST_KVM_CHILD_MS = 90000, /* for each child; only a hang should reach it, not a busy machine */
    HOST_KVM_RETRY_MIN_S = 5,
    HOST_KVM_RETRY_MAX_S = 900,
    HOST_CPU_MAX = 127, /* the CPU string's length */
    HOST_KVM_REASON_MAX = 160
};

struct host_kvm_report {
    enum ppn_kvm_level level;
    char cpu[HOST_CPU_MAX + 1];           /* QEMU's -cpu value for VMs; "" below `fast` */
    char reason[HOST_KVM_REASON_MAX + 1]; /* why the result is not better, or "" */
    uint64_t loop_iterations_per_second;  /* 0: not measured */
    bool forbidden;                       /* the device exists, but may not be opened */
    bool basic_cpu; /* QEMU booted, but not with the features of this machine's CPU */
    bool cached;    /* read from the cache file */
    bool claimed;   /* PPN_LAB_KVM, not a measurement */
};

struct host_kvm_config {
    const char *probe_path; /* the ppn-probe-kvm executable; NULL: beside this one, then on PATH */
    const char *qemu_path;  /* NULL: qemu-system-ARCH on PATH */
    const char *device;     /* NULL: /dev/kvm */
    const char *cache_path; /* NULL: no cache */
    const char *work_dir;   /* for the boot sector; NULL: the directory of cache_path, or /tmp */
    int64_t child_ms;       /* 0: HOST_KVM_CHILD_MS */
    void *context;
    /* Called once on the loop, never from inside host_kvm_start; the report lives for the call. */
    void (*on_done)(void *context, const struct host_kvm_report *report);
};

/* "none", "device", "runs", "fast", "boots". */
const char *host_kvm_level_name(enum ppn_kvm_level level);

/* Starts the probe; the strings of config are copied. With PPN_LAB=1, the environment variable
 * PPN_LAB_KVM=none|boots is reported instead of measuring, and a warning is logged. NO_MEMORY, IO.
 */
enum ppn_error host_kvm_start(struct os_loop *loop, const struct host_kvm_config *config,
                              struct host_kvm_probe **probe, struct ppn_failure *failure) PPN_CHECK;

/* Whether the probe found a device that it may open. */
bool host_kvm_has_device(const struct host_kvm_probe *probe);

/* After on_done: whether a child still hangs in the kernel. That of a new probe would hang too. */
bool host_kvm_stuck(const struct host_kvm_probe *probe);

/* Whether to probe again, and after which time. probes: how many had this result, at least 1. */
bool host_kvm_retry(const struct host_kvm_report *report, uint32_t probes,
                    struct ppn_duration *wait);

/* What would give this machine a usable KVM device. Both are NULL if it has one. */
struct host_kvm_remedy {
    const char *module; /* to load */
    const char *advice; /* if there is no such module */
};
/* root: as in lib/host/facts.h. */
struct host_kvm_remedy host_kvm_remedy(const char *root, const struct host_kvm_report *report);
/* Whether this machine is a VM itself. */
bool host_is_virtual(const char *root);

/* Kills a running child and frees the probe. No on_done follows. It must also be called after
 * on_done. */
void host_kvm_free(struct host_kvm_probe *probe);
