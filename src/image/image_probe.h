// SPDX-License-Identifier: ISC
#pragma once

/* Looks into an image file. These functions block, so only a worker thread calls them. What a
 * qcow2 holds is read by qemu-img under a seccomp filter. */

#include "image/image_boot.h"
#include "image/image_format.h"

struct os_worker;

struct image_probe {
    int fd;
    int confine_fd;           /* of ppn-confine.so; -1: no qcow2 can be checked */
    struct os_worker *worker; /* the probe is cancelled when this worker stops */
    struct image_facts facts; /* of image_inspect */
    struct ppn_failure *failure;
};

/* Checks that qemu-img reads a qcow2 header in the same way as our own parser. */
enum ppn_error image_probe_header(struct image_probe *probe) PPN_CHECK;
/* The same, and INVALID if a qcow2 is cut off. It may append a sector to the file and remove it
 * again, so the file must be writable and not in use. */
enum ppn_error image_probe_whole(struct image_probe *probe) PPN_CHECK;
/* For an ISO: see image_iso_firmware. */
enum ppn_error image_probe_iso(struct image_probe *probe, enum ppn_firmware *firmware) PPN_CHECK;
/* For a file that passed image_probe_header or _whole. Fails only if the disk cannot be read. */
enum ppn_error image_probe_boot(struct image_probe *probe, struct image_boot *boot) PPN_CHECK;
