// SPDX-License-Identifier: ISC
#pragma once

/* Inspects an image file. These functions block, so only a worker thread calls them. The contents
 * of a qcow2 file are read by qemu-img under a seccomp filter. */

#include "lib/image/image_boot.h"
#include "lib/image/image_format.h"

struct os_worker;

struct image_probe {
    int fd;
    int confine_fd;           /* ppn-confine.so; with -1, qcow2 files cannot be checked */
    struct os_worker *worker; /* the probe is cancelled when this worker stops */
    struct image_facts facts; /* the result of image_inspect */
    struct ppn_failure *failure;
};

/* Checks that qemu-img reads a qcow2 header in the same way as our own parser. */
enum ppn_error image_probe_header(struct image_probe *probe) PPN_CHECK;
/* Does the same, and also returns INVALID if a qcow2 file is truncated. It may append a sector to
 * the file and remove it again, so the file must be writable and not in use. */
enum ppn_error image_probe_whole(struct image_probe *probe) PPN_CHECK;
/* Chooses the firmware for an ISO, as image_iso_firmware does. */
enum ppn_error image_probe_iso(struct image_probe *probe, enum ppn_firmware *firmware) PPN_CHECK;
/* The file must have passed one of the two checks above. Fails only if the disk cannot be read. */
enum ppn_error image_probe_boot(struct image_probe *probe, struct image_boot *boot) PPN_CHECK;
