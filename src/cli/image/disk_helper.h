// SPDX-License-Identifier: ISC
#pragma once

/* Runs ppn-unpack or qemu-img on untrusted bytes: confined (lib/unpack/confine.h), never as root, with
 * limits on memory, CPU time and output, and with no descriptors but those named here. The helper
 * is killed when `ppn` ends. */

#include <sys/types.h>

#include "cli/image/disk_work.h"

enum { DISK_HELPER_SAID_MAX = 600 };

struct disk_helper {
    const char *const *argv; /* "ppn-unpack" or "qemu-img" first */
    int input;               /* its standard input, or -1 */
    const int *fds;          /* descriptors that it inherits, under the same numbers */
    size_t fd_count;
    uint64_t input_bytes;  /* its CPU time limit grows with this size */
    uint64_t output_bytes; /* the largest file that it may write */

    FILE *out;                           /* its standard output */
    char said[DISK_HELPER_SAID_MAX + 1]; /* after it has ended: its standard error, as one line */
    pid_t pid;
    int err;
};

bool disk_helper_start(struct disk_work *work, struct disk_helper *helper);

/* Waits for the helper, or with `stop` kills it. Returns its exit code, or -1 after a signal. */
int disk_helper_end(struct disk_helper *helper, bool stop);
