// SPDX-License-Identifier: ISC
#pragma once

/* Paces the first replicas and first backups of one machine. Their new data is read in bursts
 * (VM_STREAM_BURST), and a stream rests after a burst while any guest of the machine is busy.
 *
 * The VM's own QEMU reads the stream's data, so the kernel's counters, which pace a scrub, cannot
 * tell a stream from a guest. Each QEMU is asked instead how long its guest has waited. No stream
 * waits for the answer, and a guest whose QEMU does not answer counts as idle. */

#include "lib/base/limits.h"
#include "vm/core/vm_pace.h"
#include "vm/qemu/vm_qmp_call.h"

struct vm_host;

struct vm_paced_guest {
    struct os_loop *loop;
    struct vm_qmp_call query;
    bool asking;
    struct vm_disk_delays delays;
    struct vm_disk_wait wait;
};

/* It starts as zeros, except for `host`. */
struct vm_stream_pacer {
    struct vm_host *host;
    struct vm_pacer pacer;
    struct ppn_instant ask_at;
    struct vm_paced_guest guests[PPN_VMS_MAX]; /* by the VM's slot */
};

/* Call it before each burst. Returns how long to rest for the stream's previous burst, which began
 * at `began`, or PPN_NEVER if there was none. */
struct ppn_duration vm_stream_pacer_rest(struct vm_stream_pacer *pacer, struct ppn_instant began);
void vm_stream_pacer_close(struct vm_stream_pacer *pacer);
