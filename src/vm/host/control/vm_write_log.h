// SPDX-License-Identifier: ISC
#pragma once

/* Attaches the filter blklogwrites and its sender (write_log.h) to a running VM.
 *
 * The filter is detached, and a dead sender is replaced, only while this daemon's last order has
 * neither a log nor `leased`. Otherwise these changes would let a flush return before the replica
 * has confirmed it.
 *
 * A filter has one sender for its entire life, because another sender could not tell where its
 * entries begin. If that sender dies, QEMU's writes wait. A new sender then answers them, but only
 * until the filter is detached. Each daemon also replaces the filter that it finds, and so recovers
 * from a crash at any step. The sender's sockets exist in the VM's folder for as long as a filter
 * may exist.
 *
 * Call everything from the loop. No callback comes from inside a call. */

#include "lib/base/error.h"
#include "lib/base/id.h"
#include "vm/write_log/core/write_log.h"

struct vm_host;
struct vm_script;

/* Other work waits this long for a log to end, and then fails with these words. */
enum { VM_WRITE_LOG_YIELD_S = 30 };
#define VM_WRITE_LOG_STUCK                                                                         \
    "synchronous replication cannot pause while no voter answers; try again when one is back"

struct vm_write_log_view {
    bool present;   /* a sender or a filter exists, or may be left from an earlier daemon */
    bool attached;  /* every write passes the filter, and its sender accepts orders */
    bool unknown;   /* an earlier daemon's sender has not reported its status yet */
    bool yields;    /* a move, a resize or other work needs the disk without the filter */
    bool suspended; /* see vm_write_log_suspend */
    struct write_log_status status;    /* the sender's last status; zeros without a sender */
    const struct ppn_failure *failure; /* why the filter cannot be attached, or NULL */
};

/* Call it after vm_increments_open. vm_host_close ends it, and leaves filters and senders running. */
enum ppn_error vm_write_logs_open(struct vm_host *host, struct ppn_failure *failure) PPN_CHECK;

struct vm_write_log_view vm_write_log_view(const struct vm_host *host,
                                           const struct ppn_request_id *vm);
/* Sets whether the VM should have the filter whenever it runs and no other work forbids it. */
void vm_write_log_want(struct vm_host *host, const struct ppn_request_id *vm, bool wanted);
/* Sends the order at once, or when the sender is reached. `tunnel` is -1 unless the order begins a
 * log, and the caller still owns it. A sender that does not accept orders is killed. */
void vm_write_log_order(struct vm_host *host, const struct ppn_request_id *vm,
                        const struct write_log_order *order, int tunnel);

/* A step of a move or a resize. It waits until the filter is detached, and the filter stays
 * detached until that work has ended. */
void vm_write_log_yield(struct vm_script *script);

/* While it is suspended, the VM's log ends and no new one begins. The filter stays attached, and
 * rounds continue. */
void vm_write_log_suspend(struct vm_host *host, const struct ppn_request_id *vm, bool suspended);

/* Sets the single function that is notified of each change of a view, and of
 * vm_host_increments_paused. NULL removes it. */
typedef void vm_write_log_fn(void *context, const struct ppn_request_id *vm);
void vm_write_log_watch(struct vm_host *host, vm_write_log_fn *changed, void *context);
