// SPDX-License-Identifier: ISC
#pragma once

/* Runs one of PPN's confined programs, as the user nobody and with only the descriptors that it is
 * given. The program reads a struct from standard input, writes one to standard output, and dies
 * with the daemon. The answer should contain only integers, so that any bytes from a compromised
 * program form a valid struct. */

#include "lib/os/os_child.h"

struct vm_helper;

struct vm_helper_config {
    struct os_loop *loop;
    const char *name; /* a constant */
    size_t answer_size;
    /* Called once from the loop; the handle is invalid from then on. Either `answer` or `failure`
     * is NULL. `answer` may be misaligned. `words` is the program's standard error. */
    void (*done)(void *context, const void *answer, const struct ppn_failure *failure,
                 const char *words);
    void *context;
};

/* The caller sets `input`, the descriptors and `timeout` in *child, and this sets the rest. */
enum ppn_error vm_helper_run(const struct vm_helper_config *config, struct os_child_config *child,
                             struct vm_helper **helper, struct ppn_failure *failure) PPN_CHECK;
/* Kills the program; `done` is not called. NULL is allowed. */
void vm_helper_cancel(struct vm_helper *helper);
