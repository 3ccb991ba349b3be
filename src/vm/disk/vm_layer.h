// SPDX-License-Identifier: ISC
#pragma once

/* The files of a VM's disk, lowest first. Layer 0 is disk.qcow2, which holds the snapshots. While a
 * VM moves, temporary overlays lie on it: the guest writes only into the top one, and all below it
 * are frozen. No header is believed about what lies below a file. */

#include <stdint.h>

enum { VM_OVERLAYS_MAX = 8, VM_LAYER_NAME = 32 };

struct vm_layer {
    char file[VM_LAYER_NAME]; /* in the VM's folder */
    char node[VM_LAYER_NAME]; /* QEMU's name for it; with "-file" for the node below that */
};

struct vm_layer vm_layer(uint32_t number);
