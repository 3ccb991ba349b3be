// SPDX-License-Identifier: ISC
#pragma once

/* What the daemon probes (lib/os/os_disk_probe.h): the state folder and the folder of the VMs. */

#include "lib/os/os_file.h"

#define NODE_DISK_PROBE_FILE ".writable"

struct node_disks {
    const char *state_dir;
    char vms[OS_PATH_MAX];
    bool vms_was_mounted;             /* at the start */
    _Atomic(const char *) last_tried; /* one of the two folders */
};

void node_disks_init(struct node_disks *disks, const char *state_dir);
/* Returns an error number if a disk has failed or is no longer mounted, and otherwise 0. It may
 * block. */
int node_disks_check(struct node_disks *disks);
