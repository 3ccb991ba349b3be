// SPDX-License-Identifier: ISC
#pragma once

/* Attaches the filter blklogwrites and its sender (write_log.h) to a running VM.
 *
 * The filter is detached, and a dead sender replaced, only while the last order of this daemon has
 * neither a log nor `leased`. Either would let a flush return without the holder.
 *
 * Call everything from the loop. No callback comes from inside a call. */

#include "base/id.h"
#include "vm/write_log/write_log.h"

struct ppn_failure;
struct vm_host;

struct vm_write_log_view {
    bool present;  /* a sender or a filter exists, or may be left from an earlier daemon */
    bool attached; /* every write passes the filter, and its sender takes orders */
    bool unknown;  /* a sender of an earlier daemon has not told its status yet */
    bool yields;   /* a move, a resize or other work needs the disk without the filter */
    struct write_log_status status;    /* the sender's last; zeros without a sender */
    const struct ppn_failure *failure; /* why the filter cannot be attached, or NULL */
};

struct vm_write_log_view vm_write_log_view(const struct vm_host *host,
                                           const struct ppn_request_id *vm);
/* Whether the VM should have the filter whenever it runs and no other work forbids it. */
void vm_write_log_want(struct vm_host *host, const struct ppn_request_id *vm, bool wanted);
/* Sends the order at once, or when the sender is reached. `tunnel` is -1 unless the order begins a
 * log, and stays the caller's. A sender that takes no orders is killed. */
void vm_write_log_order(struct vm_host *host, const struct ppn_request_id *vm,
                        const struct write_log_order *order, int tunnel);

/* Sets the one function that hears of each change of a view. NULL removes it. */
typedef void vm_write_log_fn(void *context, const struct ppn_request_id *vm);
void vm_write_log_watch(struct vm_host *host, vm_write_log_fn *changed, void *context);
