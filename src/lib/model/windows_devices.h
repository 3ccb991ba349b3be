// SPDX-License-Identifier: ISC
#pragma once

/* The optional devices of a Windows VM. All zeros means the devices that 0.5.0 provides. */

#include <stdbool.h>

/* Windows boots only from a kind of disk whose driver it has used before, so the switch to virtio
 * has an intermediate stage. The values are sent to other nodes. */
enum ppn_virtio {
    PPN_VIRTIO_OFF,     /* SATA disks and e1000e interfaces */
    PPN_VIRTIO_PREPARE, /* the same, and an empty virtio disk */
    PPN_VIRTIO_ON
};

struct ppn_windows_devices {
    enum ppn_virtio virtio;
    bool vmgenid; /* a VM generation ID (vm/disk/vm_vmgenid.h) */
    bool ssd;     /* its SATA disks report that they are solid state */
};

static inline bool ppn_windows_devices_any(const struct ppn_windows_devices *devices)
{
    return devices->virtio != PPN_VIRTIO_OFF || devices->vmgenid || devices->ssd;
}
