// SPDX-License-Identifier: ISC
#pragma once

/* Asks a guest's QEMU to quit, so that it stores its dirty bitmaps. The guest gets no notice.
 *
 * The monitor's socket is removed from the VM's folder first. That tells the next daemon to kill a
 * QEMU that is still there. It works on a full disk, and the next launch undoes it. */

struct os_child;

/* Sends SIGKILL instead if the socket cannot be removed, or if QEMU is frozen, because it could then
 * quit only by letting its guest run. Otherwise the caller must kill a QEMU that takes too long. */
void vm_quit(struct os_child *qemu, const char *directory);
bool vm_quit_was_asked(const char *directory);
