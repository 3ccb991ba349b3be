// SPDX-License-Identifier: ISC
#pragma once

/* Freezes a guest at a deadline, even if this daemon hangs or is dead.
 *
 * The program ppn-fence has a pidfd of QEMU and a timer on CLOCK_BOOTTIME. It sends SIGSTOP at the
 * deadline, and SIGCONT when it gets a later one. It ends with QEMU, or when the fence is lifted. It
 * outlives the daemon, and the next one finds it at the socket STATE/fences/UUID. If it is killed,
 * the kernel sends the SIGSTOP.
 *
 * Each message is one int64_t. The daemon sends a deadline in ns, or VM_FENCE_LIFT. The fence sends
 * its current deadline when a daemon connects. */

#include <stdint.h>

#include "lib/base/error.h"
#include "lib/base/id.h"
#include "lib/os/os_loop.h"
#include "vm/job/vm_sidecar.h"

struct vm_host;

enum {
    VM_FENCE_FD_GUEST = VM_SIDECAR_FD_GUEST,
    VM_FENCE_FD_LISTENER = VM_SIDECAR_FD_LISTENER,
    VM_FENCE_LIFT = -1
};

/* The owner embeds this struct, and only reads its fields. */
struct vm_fence {
    struct vm_host *host;
    struct ppn_request_id vm;
    os_fn *changed;
    void *context;
    int fd; /* -1 if not connected */
    struct os_io io;
    bool holds;   /* a ppn-fence has answered, and is not being lifted */
    bool lifting; /* ppn-fence has been told to exit */
    bool needed;  /* the guest may be frozen */
    struct ppn_instant until, spawn_at;
    struct ppn_failure failure; /* why ppn-fence does not start */
};

/* Whether a ppn-fence may be left from an earlier daemon. */
bool vm_fence_exists(const struct vm_host *host, const struct ppn_request_id *vm);
/* Connects to such a ppn-fence, if it is running. The loop calls `changed` when `holds` or `fd`
 * changes. */
void vm_fence_open(struct vm_fence *fence, struct vm_host *host, const struct ppn_request_id *vm,
                   os_fn *changed, void *context);
/* Leaves ppn-fence running. */
void vm_fence_close(struct vm_fence *fence);

/* Lets the running guest run until `until`; an earlier time than before changes nothing. No new
 * QEMU is launched for this VM until the fence is lifted. Call it again at least every few seconds,
 * because it also replaces a ppn-fence that has died. */
void vm_fence_hold(struct vm_fence *fence, struct ppn_instant until);
/* Thaws the guest, and allows launches. The call may be repeated. */
void vm_fence_lift(struct vm_fence *fence);
/* Whether the VM has a guest that a fence could freeze. */
bool vm_fence_guards(const struct vm_fence *fence);
bool vm_fence_frozen(const struct vm_fence *fence, struct ppn_instant now);

/* Whether the VM is between vm_fence_hold and vm_fence_lift. */
bool vm_host_fenced(const struct vm_host *host, const struct ppn_request_id *vm);
