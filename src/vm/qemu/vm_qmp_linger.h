// SPDX-License-Identifier: ISC
#pragma once

struct vm_qmp;

/* QEMU drops the commands that it has not run when its client leaves. This blocks until it has run
 * them, for a second at most, so it is only for a daemon that is about to exit. Returns false if
 * commands may be left. */
bool vm_qmp_linger(const struct vm_qmp *qmp);
