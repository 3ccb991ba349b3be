// SPDX-License-Identifier: ISC
#pragma once

/* The changes of /etc/fstab and /etc/crypttab that end unencrypted swap. Pure.
 *
 * The area keeps its old header, and dm-crypt begins behind it. So it is still found by its UUID, no
 * other device can be formatted in its place, the initramfs does not wait for it, and `swapon` undoes
 * everything. The line in crypttab does nothing until fstab asks for its device. */

#include <stdbool.h>

#include "base/slice.h"

enum { SETUP_SWAP_NAME_MAX = 32, SETUP_SWAP_SOURCE_MAX = 320 };

struct setup_swap_area {
    char source[SETUP_SWAP_SOURCE_MAX]; /* "UUID=..." or a path, as the tables spell it */
    char name[SETUP_SWAP_NAME_MAX];     /* of the encrypted device; "": swap is switched off */
    /* Whether the first field of a line in fstab means this area. */
    bool (*is_meant)(const void *context, struct ppn_slice source);
    const void *context;
};

/* Gives the area's lines the option noauto, which also keeps systemd from finding the partition by
 * itself, and adds the encrypted device. A second run changes nothing. False: it had no line. */
bool setup_swap_fstab(struct ppn_slice old, const struct setup_swap_area *area,
                      struct ppn_writer *out);
void setup_swap_crypttab(struct ppn_slice old, const struct setup_swap_area *area,
                         struct ppn_writer *out);
