// SPDX-License-Identifier: ISC
#pragma once

/* Finds out whether memory can be swapped to a disk unencrypted. Such a machine runs no encrypted
 * VM. `root` is a prefix for /proc and /sys, as in facts.h. The reads are short and may run on the
 * loop. What cannot be proven safe counts as unencrypted. */

#include <stdint.h>

enum { HOST_SWAPS_MAX = 32 /* Linux's own limit */, HOST_SWAP_PATH_MAX = 256 };

struct host_swap {
    char path[HOST_SWAP_PATH_MAX];
    bool file; /* not a block device */
    uint64_t used_bytes;
};

struct host_swaps {
    uint32_t count;
    struct host_swap areas[HOST_SWAPS_MAX];
};

/* Parses the text of /proc/swaps. Pure. Returns false if a line is not understood. */
bool host_swaps_parse(const char *text, struct host_swaps *swaps);

/* Lists the swap areas that are not encrypted. zram without a backing device is safe, as is
 * anything that is entirely on dm-crypt. Returns false if the list could not be read. */
bool host_swaps_unencrypted(const char *root, struct host_swaps *clear);

bool host_has_unencrypted_swap(const char *root);
