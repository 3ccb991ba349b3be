// SPDX-License-Identifier: ISC
#pragma once

/* Stops a long job before it takes space that was reserved after it began.
 *
 * A thread or a helper program checks each write against the reservations that it was given at its
 * start (lib/os/os_space.h). The daemon knows the current reservations, so it repeats that check
 * several times a second. What the job writes in between comes out of its floor in lib/model/disk.h. */

#include "lib/base/id.h"
#include "lib/os/os_loop.h"
#include "lib/os/os_space.h"

struct vm_host;

struct vm_space_watch_config {
    const struct vm_host *host;
    struct ppn_request_id vm; /* the VM whose reservation the job may use, or zeros */
    enum ppn_work work;
    os_fn *exhausted; /* called once, from the loop. It must stop the job */
    void *context;
};

/* The owner embeds this struct, zeroed. */
struct vm_space_watch {
    struct vm_space_watch_config config;
    struct os_timer timer;
};

void vm_space_watch_start(struct vm_space_watch *watch, struct vm_space_watch_config config);
/* It may be called at any time. */
void vm_space_watch_stop(struct vm_space_watch *watch);
