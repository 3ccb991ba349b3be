// SPDX-License-Identifier: ISC
#pragma once

/* The files that other hypervisors keep beside a disk: settings, memory, firmware state. Pure. */

#include "cli/image/disk_kind.h"

struct disk_companion {
    const char *what; /* completes "it is ..." */
    const char *cure; /* for when no disk is found beside it or named in it */
};

/* Text is known by its content, the others by their name. NULL: it may be a disk. */
const struct disk_companion *disk_companion_of(const char *name, const struct disk_sample *sample);

/* Takes the next quoted file name that ends like a disk off the text of settings. Empty at its end.
 */
struct ppn_slice disk_companion_next_disk(struct ppn_slice *text);
