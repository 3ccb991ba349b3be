// SPDX-License-Identifier: ISC
#pragma once

/* The daemon's connection to the ppn-log-send (log_send.h) of one VM. */

#include "lib/os/os_child.h"
#include "vm/write_log/core/write_log.h"

#define VM_SENDER_NBD_SOCKET "write-log.sock"

/* The caller sets the first four fields, and sets `fd` to -1. */
struct vm_sender {
    struct os_loop *loop;
    const char *folder;
    os_fn *changed; /* the loop calls it after each status, and when the sender has died */
    void *context;

    int fd; /* -1 if there is no connection */
    int pidfd;
    struct os_io io;
    bool answered; /* the sender has answered on this connection */
    uint32_t silent_s;
    struct write_log_status status;
};

bool vm_sender_sockets_exist(const char *folder);
/* Connects to the sender of an earlier daemon. Returns false only if it is certain that none is
 * running. */
bool vm_sender_find(struct vm_sender *sender);
enum ppn_error vm_sender_start(struct vm_sender *sender, const struct os_child *guest,
                               bool write_through, struct ppn_failure *failure) PPN_CHECK;
/* Sends an order, and kills a sender that does not accept it. */
void vm_sender_order(struct vm_sender *sender, const struct write_log_order *order, int tunnel);
/* `changed` is called once the sender is dead. */
void vm_sender_kill(const struct vm_sender *sender);
/* Closes the connection, and leaves the sender running. */
void vm_sender_close(struct vm_sender *sender);
/* Kills the sender, and removes its sockets. */
void vm_sender_remove(struct vm_sender *sender);
