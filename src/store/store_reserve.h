// SPDX-License-Identifier: ISC
#pragma once

/* Disk space that the daemon keeps for itself: the file `reserve` in the state directory, with real
 * blocks behind it. When guests have filled the disk, what the daemon must write takes the place of
 * a part of it. Any thread but the loop's: all of these may block. */

#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"

enum {
    STORE_RESERVE_BYTES = 64 * 1024 * 1024,
    STORE_RESERVE_SHARE = 64, /* at most this part of a small disk */
    STORE_RESERVE_GIFT_BYTES = 4 * 1024 * 1024
};

/* Makes the file as large as it should be if that leaves the others room. True when it is whole. */
bool store_reserve_fill(const char *directory);

/* Gives up STORE_RESERVE_GIFT_BYTES of it. False when nothing is left to give. */
bool store_reserve_give(const char *directory);

/* Sees to it that so many bytes can be written in this directory now, with parts of the reserve if
 * need be. NO_SPACE when that is not enough. */
enum ppn_error store_reserve_room(const char *directory, uint64_t bytes,
                                  struct ppn_failure *failure) PPN_CHECK;
