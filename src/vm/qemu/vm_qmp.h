// SPDX-License-Identifier: ISC
#pragma once

/* QEMU's machine protocol (docs/interop/qmp-spec.txt of QEMU): lines of JSON over the VM's socket.
 * The other end is QEMU, which a guest may have taken over: every line is bounded, and invalid
 * lines are skipped.
 *
 * A client negotiates, asks whether the guest's CPUs run, and then reports events. The guest's
 * readiness line is read from QEMU's ring buffer, at connect and whenever the guest touched the
 * port, so that it is not lost while no daemon runs. If QEMU greets but does not negotiate, the
 * client connects again by itself. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/base/slice.h"
#include "lib/model/vm.h"
#include "vm/core/vm_report.h"

enum { VM_QMP_LINE_MAX = 256 * 1024, VM_QMP_WORD_MAX = 63, VM_QMP_TEXT_MAX = 8191 };

enum vm_qmp_kind {
    VM_QMP_OTHER, /* understood and of no interest, or not understood */
    VM_QMP_GREETING,
    VM_QMP_EVENT,
    VM_QMP_RETURN,
    VM_QMP_ERROR
};

struct vm_qmp_message {
    enum vm_qmp_kind kind;
    int64_t id;                       /* RETURN, ERROR; -1: none */
    char word[VM_QMP_WORD_MAX + 1];   /* EVENT: its name; ERROR: its class; query-status: status */
    char reason[VM_QMP_WORD_MAX + 1]; /* EVENT: data.reason */
    char device[VM_QMP_WORD_MAX + 1]; /* EVENT: data.id */
    bool guest;                       /* EVENT: data.guest */
    bool reads;                       /* EVENT: data.operation is "read" */
    bool running;                     /* RETURN of query-status */
    bool disk_full;                   /* RETURN of query-block: why a disk was stopped */
    bool counted;                     /* RETURN of query-blockstats: it named the guest's disk */
    uint64_t read_bytes, written_bytes;
    char text[VM_QMP_TEXT_MAX + 1]; /* RETURN of a string; ERROR: its message */
};

/* Parses one line without its newline. Garbage is VM_QMP_OTHER. Pure. */
void vm_qmp_parse(struct ppn_slice line, struct vm_qmp_message *message);

/* Finds the last "ready UUID ok|errors" for this instance in the guest's output; false when it is
 * not there (yet). Pure. */
bool vm_ready_parse(const char *text, const char *uuid, bool *errors);
/* The same for "begun UUID". */
bool vm_begun_parse(const char *text, const char *uuid);

struct os_loop;
struct vm_qmp;

/* All from the loop. on_lost comes once, and the client is gone then; it never comes from inside
 * vm_qmp_open, nor after vm_qmp_close. Closing inside a callback is allowed.
 *
 * Without on_running the client is bare: it asks nothing by itself, and calls only on_negotiated and
 * on_lost. */
struct vm_qmp_handler {
    void (*on_negotiated)(void *context); /* may be NULL */
    void (*on_running)(void *context);
    void (*on_resumed)(void *context); /* after each pause, however short; may be NULL */
    /* QEMU paused the guest. disk_full: because a write found no space. */
    void (*on_paused)(void *context, const char *why, bool disk_full);
    void (*on_begun)(void *context); /* cloud-init in the guest */
    void (*on_ready)(void *context, bool errors);
    void (*on_app)(void *context, const struct vm_app_report *report);
    /* Once for each connection. The texts are not checked. */
    void (*on_hardware)(void *context, const struct ppn_vm_hardware *hardware);
    void (*on_disk_counters)(void *context, uint64_t read_bytes, uint64_t written_bytes);
    void (*on_read_error)(void *context); /* the guest got an I/O error; may be NULL */
    void (*on_guest_off)(void *context);
    void (*on_guest_reset)(void *context);
    void (*on_corrupt)(void *context); /* QEMU found bad metadata in the disk; may be NULL */
    void (*on_lost)(void *context);
};

/* path: at most OS_UNIX_PATH_MAX; uuid: the instance that readiness must name. */
enum ppn_error vm_qmp_open(struct os_loop *loop, const char *path, const char *uuid,
                           const struct vm_qmp_handler *handler, void *context, struct vm_qmp **qmp,
                           struct ppn_failure *failure) PPN_CHECK;
/* NULL is allowed. */
void vm_qmp_close(struct vm_qmp *qmp);
/* Whether it takes the commands of vm_qmp_call.h. NULL is allowed. */
bool vm_qmp_negotiated(const struct vm_qmp *qmp);
/* Asks for on_disk_counters. */
void vm_qmp_disk_counters(struct vm_qmp *qmp);
/* Deletes VM_SECRET, if QEMU still has it. The disk stays open. */
void vm_qmp_drop_secret(struct vm_qmp *qmp);
/* The ACPI power button. on_disk_counters follows. */
void vm_qmp_powerdown(struct vm_qmp *qmp);
/* Resumes a paused guest. on_running or on_paused reports the result. */
void vm_qmp_continue(struct vm_qmp *qmp);

/* In on_paused: whether a failed write is the cause. */
bool vm_qmp_write_failed(const struct vm_qmp *qmp);
