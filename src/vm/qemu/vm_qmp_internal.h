// SPDX-License-Identifier: ISC
#pragma once

/* Shared by vm_qmp.c, which has the connection, and vm_qmp_call.c. */

#include "lib/base/id.h"
#include "lib/os/os_loop.h"
#include "vm/qemu/vm_qmp.h"
#include "vm/qemu/vm_qmp_call.h"

struct vm_qmp {
    struct os_loop *loop;
    struct os_stream *stream;
    const struct vm_qmp_handler *handler;
    void *context;
    int socket_file;           /* O_PATH, for connecting again; -1 once negotiated */
    struct os_timer reconnect; /* runs from the greeting to the end of the negotiation */
    struct os_timer look;
    uint32_t looks_left;
    bool negotiated, running, hardware_told;
    struct ppn_vm_hardware hardware;
    bool reading; /* in on_read, which frees a client that was closed meanwhile */
    bool closed;
    char uuid[PPN_UUID_TEXT];
    struct vm_qmp_message message;
    struct vm_report_reader reports;
    pid_t pid; /* QEMU's process, or 0 if unknown */
    int64_t last_id;
    struct vm_qmp_call *calls[VM_QMP_CALLS_MAX];
};

/* Passes a line, already parsed into qmp->message, to the calls that wait for it. */
void vm_qmp_calls_dispatch(struct vm_qmp *qmp, struct ppn_slice line);
/* Fails all calls because the connection has ended. Their callbacks come later, from the loop. */
void vm_qmp_calls_end(struct vm_qmp *qmp);
