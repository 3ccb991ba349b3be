// SPDX-License-Identifier: ISC
#pragma once

/* Functions of the loop for the files of src/lib/os only. */

#include "lib/os/os_loop.h"

enum { OS_SCRATCH_SIZE = 32 * 1024 };

/* A shared buffer; the next callback may overwrite it. Allocated at first use; NULL: no memory. */
uint8_t *os_loop_scratch(struct os_loop *loop);

/* An object that has no owner any more but still waits for an event: an ended child not yet reaped,
 * a connection that still sends its last bytes. `drop` frees it when the loop closes. */
struct os_orphan {
    void (*drop)(struct os_orphan *orphan);
    struct os_orphan *next, *previous;
};
void os_loop_orphan_add(struct os_loop *loop, struct os_orphan *orphan);
void os_loop_orphan_remove(struct os_loop *loop, struct os_orphan *orphan);
