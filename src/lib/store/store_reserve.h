// SPDX-License-Identifier: ISC
#pragma once

/* Disk space that the daemon keeps for itself: the file `reserve` in the state directory, with
 * allocated blocks. When VMs have filled the disk, the daemon shrinks this file to make space for
 * its own writes. All these functions may block, so do not call them in the loop's thread. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/error.h"

enum {
    STORE_RESERVE_BYTES = 64 * 1024 * 1024,
    STORE_RESERVE_SHARE = 64, /* the reserve is at most the disk size divided by this */
    STORE_RESERVE_GIFT_BYTES = 4 * 1024 * 1024
};

/* The size that the file should have on a disk of this size. */
uint64_t store_reserve_full_bytes(uint64_t disk_bytes);
/* The size that it has. This is only a stat, which the loop's thread may call too. */
uint64_t store_reserve_bytes(const char *directory);

/* Grows the file to its full size, if enough space stays free. */
void store_reserve_fill(const char *directory);

/* Shrinks the file by STORE_RESERVE_GIFT_BYTES. False: nothing is left to free. */
bool store_reserve_give(const char *directory);

/* Shrinks or grows the file to this size. It stays as it is if the disk lacks the space. */
void store_reserve_resize(const char *directory, uint64_t bytes);

/* Makes sure that `bytes` can be written in this directory now, and shrinks the reserve if needed.
 * NO_SPACE: that is not enough. */
enum ppn_error store_reserve_room(const char *directory, uint64_t bytes,
                                  struct ppn_failure *failure) PPN_CHECK;
