// SPDX-License-Identifier: ISC
#pragma once

/* The facts from lib/host/hardware.h that are evaluated for problems. */

#include <stdint.h>

enum host_virtualization { HOST_VT_ABSENT, HOST_VT_OFF, HOST_VT_ON };

/* A NIC works in HOST_NIC_READY and all later states. */
enum host_nic_state {
    HOST_NIC_NO_DRIVER,
    HOST_NIC_NO_FIRMWARE,
    HOST_NIC_BLOCKED, /* the laptop's radio switch is off */
    HOST_NIC_READY,
    HOST_NIC_CONNECTED
};

enum { HOST_NICS_MAX = 32, HOST_DEVICE_ID = sizeof("8086:1502") };

struct host_hardware {
    enum host_virtualization virtualization;
    uint64_t memory_bytes; /* 0 if unknown */
    bool hides_disks;      /* a controller is in RAID mode, which hides its disks from Linux */
    bool runs_no_vms;      /* the CPU is not x86-64 */
    uint32_t nic_count;
    struct host_nic {
        enum host_nic_state state;
        bool wifi;
        char id[HOST_DEVICE_ID];
    } nics[HOST_NICS_MAX];
};
