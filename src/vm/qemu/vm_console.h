// SPDX-License-Identifier: ISC
#pragma once

/* Shares the serial console of one VM among several viewers, because QEMU serves only one client.
 * It is connected only while there is a viewer, since a client that stops reading would stall the
 * guest. QEMU's log has the earlier output. Output is delivered at once; the caller must handle
 * slow viewers. */

#include "lib/base/error.h"
#include "lib/base/slice.h"

struct os_loop;
struct vm_console;

enum { VM_CONSOLE_VIEWERS_MAX = 8 };
struct vm_viewer;
struct vm_viewer_handler {
    void (*on_output)(void *context, struct ppn_slice bytes);
    void (*on_end)(void *context);
};

/* path: of QEMU's console socket, at most OS_UNIX_PATH_MAX; copied. */
enum ppn_error vm_console_open(struct os_loop *loop, const char *path, struct vm_console **console,
                               struct ppn_failure *failure) PPN_CHECK;
/* Ends every viewer with on_end. NULL is allowed. */
void vm_console_close(struct vm_console *console);

/* Whether somebody is attached. */
bool vm_console_used(const struct vm_console *console);

enum ppn_error vm_console_attach(struct vm_console *console,
                                 const struct vm_viewer_handler *handler, void *context,
                                 struct vm_viewer **viewer, struct ppn_failure *failure) PPN_CHECK;
/* Keystrokes. FULL: the guest does not read; try later. */
enum ppn_error vm_viewer_write(struct vm_viewer *viewer, struct ppn_slice bytes) PPN_CHECK;
void vm_viewer_detach(struct vm_viewer *viewer);
