// SPDX-License-Identifier: ISC
#pragma once

/* Edits /etc/fstab and /etc/crypttab so that swap is no longer unencrypted. Pure.
 *
 * The swap area keeps its old header, and dm-crypt starts after it. As a result, the area is still
 * found by its UUID, no other device can be formatted by mistake, the initramfs does not wait for
 * it, and `swapon` undoes everything. The line in crypttab has no effect until fstab refers to its
 * device. */

#include "lib/base/slice.h"

enum { SETUP_SWAP_NAME_MAX = 32, SETUP_SWAP_SOURCE_MAX = 320 };

struct setup_swap_area {
    char source[SETUP_SWAP_SOURCE_MAX]; /* "UUID=..." or a path, as the tables spell it */
    char name[SETUP_SWAP_NAME_MAX];     /* the encrypted device's name, or "" to switch swap off */
    /* Whether the first field of a line in fstab means this area. */
    bool (*is_meant)(const void *context, struct ppn_slice source);
    const void *context;
};

/* Adds the option noauto to the area's lines, which also keeps systemd from activating the
 * partition automatically, and adds the encrypted device. A second run changes nothing. Returns
 * false if the area had no line. */
bool setup_swap_fstab(struct ppn_slice old, const struct setup_swap_area *area,
                      struct ppn_writer *out);
void setup_swap_crypttab(struct ppn_slice old, const struct setup_swap_area *area,
                         struct ppn_writer *out);
