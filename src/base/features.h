// SPDX-License-Identifier: ISC
#pragma once

/* What a node's software can do beyond release 0.2.0. A pool is upgraded one node at a time, and an
 * older node skips the fields that it does not know. So each node announces its features in its
 * profile, and a request goes only to a node that has those that it needs.
 *
 * The bits are sent: a new feature takes a free one, and none is ever used again. */

#include <stdint.h>

enum ppn_feature {
    PPN_FEATURE_ROOT_LOGIN = 1 << 0,      /* the user of a VM may be root */
    PPN_FEATURE_DEFAULT_DISK = 1 << 1,    /* it chooses the disk size if the request has none */
    PPN_FEATURE_GRACEFUL_REMOVE = 1 << 2, /* it shuts a guest down before it removes the VM */
    PPN_FEATURE_GUEST_PROBLEMS = 1 << 3,  /* it reports a failed boot or cloud-init */
    PPN_FEATURE_UEFI = 1 << 4,     /* it boots a VM by UEFI, if its load says that it has OVMF */
    PPN_FEATURE_TRANSFER = 1 << 5, /* it sends and receives large files on their own connections */
    PPN_FEATURE_VM_CHANGES = 1 << 6,  /* tasks; resize, rename, snapshots, clone, export, import */
    PPN_FEATURE_MOVE = 1 << 7,        /* it gives VMs to other nodes, and receives them */
    PPN_FEATURE_REPLICAS = 1 << 8,    /* it sends, holds and starts replicas */
    PPN_FEATURE_LEASES = 1 << 9,      /* it is a voter, and honours leases */
    PPN_FEATURE_BACKUPS = 1 << 10,    /* it makes, restores and tests backups */
    PPN_FEATURE_ALERTS = 1 << 11,     /* it keeps the pool's shared settings, and sends alerts */
    PPN_FEATURE_SCREEN = 1 << 12,     /* it shows a VM's screen, and installs from an ISO */
    PPN_FEATURE_TPM = 1 << 13,        /* it keeps a VM's TPM, if its load says that it has swtpm */
    PPN_FEATURE_METRICS = 1 << 14,    /* it keeps a day of metrics, and a history of requests */
    PPN_FEATURE_WEB = 1 << 15,        /* it serves the page to devices that have the right */
    PPN_FEATURE_ENCRYPTION = 1 << 16, /* it runs and holds encrypted VMs, and helps to open them */
    PPN_FEATURE_CPU_TYPES = 1 << 17,  /* it gives a VM the CPU of its config */
    PPN_FEATURE_BACKUP_REPOSITORIES = 1 << 18, /* it reads repositories of version 2 */
    PPN_FEATURE_BACKUP_STREAMS = 1 << 19,      /* it sends backups through tunnels */
    PPN_FEATURE_DISK_IMPORT = 1 << 20,         /* it makes a VM from the raw bytes of a disk */
    PPN_FEATURE_MOVE_TO_REPLICA = 1 << 21,     /* it builds a VM that moves here on its replica */
    PPN_FEATURE_REPLICA_SNAPSHOTS = 1 << 22,   /* it sends and holds the snapshots of replicas */
    PPN_FEATURE_PEOPLE = 1 << 23,              /* it lets a person's devices reach her VMs */
    PPN_FEATURE_HTTPS = 1 << 24,               /* it serves the page by HTTPS */
    PPN_FEATURE_OS_RELEASES = 1 << 25,         /* it passes on releases of PPN OS */
    PPN_FEATURE_STATE_KEYS = 1 << 26,          /* it helps a locked PPN OS to open its state */
    PPN_FEATURE_SEALING = 1 << 27,             /* it checks quotes, and takes a new pool key */
    PPN_FEATURE_APPS = 1 << 28,                /* it runs apps, and updates guests */
    PPN_FEATURE_RESTORE_IN_PLACE = 1 << 29,    /* it restores a backup into an existing VM */
    PPN_FEATURE_MAINTENANCE = 1 << 30          /* it shows its journal and checks, and reboots */
};

enum { PPN_FEATURES_ALL = INT32_MAX };

/* Both describe the lowest bit of `features`, which must be one of PPN_FEATURES_ALL. The name is
 * the word in JSON ("root-login"). The text completes "it cannot ...". */
const char *ppn_feature_name(uint32_t features);
const char *ppn_feature_text(uint32_t features);
