// SPDX-License-Identifier: ISC
#pragma once

/* The screen, keyboard and mouse of a VM. QEMU's VNC server listens nowhere. Each viewer gets one
 * end of a pair of sockets, and QEMU the other, through QMP. QEMU itself counts the viewers, and
 * skips frames for a slow one. So nothing is kept here, and a new daemon needs nothing of the old
 * one. */

#include "base/error.h"
#include "base/id.h"

struct vm_host;
struct vm_screen_opening;

/* Comes once, from the loop: with a socket that speaks RFB and is now the caller's, or with -1 and
 * a failure. The opening is freed by then. */
typedef void vm_screen_fn(void *context, int fd, const struct ppn_failure *failure);

/* The texts of failures complete "VM NAME ...". After an error here, `done` is not called. */
enum ppn_error vm_screen_open(struct vm_host *host, const struct ppn_request_id *id,
                              vm_screen_fn *done, void *context, struct vm_screen_opening **opening,
                              struct ppn_failure *failure) PPN_CHECK;
/* `done` does not come. */
void vm_screen_cancel(struct vm_screen_opening *opening);
