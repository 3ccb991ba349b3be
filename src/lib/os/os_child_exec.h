// SPDX-License-Identifier: ISC
#pragma once

/* The code between fork and exec. Only async-signal-safe calls are allowed there, because another
 * thread may have held a lock at the fork. So everything is prepared before the fork. Only
 * `account` needs more, and the programs that use it have one thread. */

#include "lib/os/os_child.h"

struct os_exec_plan {
    const struct os_child_config *config;
    const char *program; /* from os_exec_find; NULL: os_exec_fork also returns in the child */
    int standard[3];     /* its input, output and errors; -1: ours */
    int status;          /* a close-on-exec pipe, through which the child tells a failed step */
    int status_reader;   /* its other end */
};

/* Finds argv[0] in PATH (of the child's environment, else the default one). In the foreground that
 * is left to execvp, which searches as the child's user. */
enum ppn_error os_exec_find(const struct os_child_config *config, char *program, size_t capacity,
                            struct ppn_failure *failure) PPN_CHECK;

/* The child's pid, or -1 with errno. */
pid_t os_exec_fork(const struct os_exec_plan *plan);

/* Reads the other end of `status`. Unless the result is OK, errno is that of the failed step. */
enum ppn_error os_exec_failed(int status, const char *name, struct ppn_failure *failure) PPN_CHECK;
