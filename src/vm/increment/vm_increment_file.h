// SPDX-License-Identifier: ISC
#pragma once

/* Creates the scratch file of a round: an empty qcow2 file of version 3, with the size of the
 * guest's disk and clusters of 64 KiB. */

#include <stdint.h>

/* Writes it into an empty file. Unlike `qemu-img create`, it does not sync the file. It blocks.
 * False: errno says why. */
bool vm_increment_create(int fd, uint64_t disk_bytes);

/* Returns the size of the file that vm_increment_create writes. */
uint64_t vm_increment_empty_bytes(uint64_t disk_bytes);
