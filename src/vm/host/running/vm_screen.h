// SPDX-License-Identifier: ISC
#pragma once

/* The screen, keyboard and mouse of a VM. QEMU's VNC server has no listening socket. Each viewer
 * gets one end of a socket pair, and QEMU gets the other through QMP. QEMU itself counts the
 * viewers, and skips frames for a slow one. So no state is kept here, and a new daemon needs
 * nothing from the old one. */

#include "lib/base/error.h"
#include "lib/base/id.h"

struct vm_host;
struct vm_screen_opening;

/* Called once, from the loop, with either a socket that speaks RFB and now belongs to the caller,
 * or -1 and a failure. The opening has been freed by then. */
typedef void vm_screen_fn(void *context, int fd, const struct ppn_failure *failure);

/* The texts of failures complete "VM NAME ...". After an error here, `done` is not called. */
enum ppn_error vm_screen_open(struct vm_host *host, const struct ppn_request_id *id,
                              vm_screen_fn *done, void *context, struct vm_screen_opening **opening,
                              struct ppn_failure *failure) PPN_CHECK;
/* `done` is not called afterwards. */
void vm_screen_cancel(struct vm_screen_opening *opening);
