// SPDX-License-Identifier: ISC
#pragma once

/* What a node's software can do beyond release 0.2.0. A pool is upgraded one node at a time, and an
 * older node skips the fields that it does not know. So each node announces its features in its
 * profile, and a request goes only to a node that has the features that the request needs.
 *
 * The bits are sent to other nodes. A new feature takes the next free bit, and no bit is ever
 * reused. */

#include <stdint.h>

/* One bit for each feature. Both supported architectures have this type, and -Wconversion reports a
 * set that is truncated to 64 bits. */
__extension__ typedef unsigned __int128 ppn_feature_set;

enum { PPN_FEATURES_MAX = 127 }; /* the bits that a profile carries (wire/facts.c) */

/* clang-format off */
#define PPN_FEATURE(bit) ((ppn_feature_set)1 << (bit))

#define PPN_FEATURE_ROOT_LOGIN          PPN_FEATURE(0)  /* the user of a VM may be root */
#define PPN_FEATURE_DEFAULT_DISK        PPN_FEATURE(1)  /* it chooses the disk size if the request has none */
#define PPN_FEATURE_GRACEFUL_REMOVE     PPN_FEATURE(2)  /* it shuts a guest down before it removes the VM */
#define PPN_FEATURE_GUEST_PROBLEMS      PPN_FEATURE(3)  /* it reports a failed boot or cloud-init */
#define PPN_FEATURE_UEFI                PPN_FEATURE(4)  /* it boots a VM by UEFI, if its load says that it has OVMF */
#define PPN_FEATURE_TRANSFER            PPN_FEATURE(5)  /* it sends and receives large files on their own connections */
#define PPN_FEATURE_VM_CHANGES          PPN_FEATURE(6)  /* tasks; resize, rename, snapshots, clone, export, import */
#define PPN_FEATURE_MOVE                PPN_FEATURE(7)  /* it gives VMs to other nodes, and receives them */
#define PPN_FEATURE_REPLICAS            PPN_FEATURE(8)  /* it sends, stores and starts replicas */
#define PPN_FEATURE_LEASES              PPN_FEATURE(9)  /* it is a voter, and honours leases */
#define PPN_FEATURE_BACKUPS             PPN_FEATURE(10) /* it makes, restores and tests backups */
#define PPN_FEATURE_ALERTS              PPN_FEATURE(11) /* it keeps the pool's shared settings, and sends alerts */
#define PPN_FEATURE_SCREEN              PPN_FEATURE(12) /* it shows a VM's screen, and installs from an ISO */
#define PPN_FEATURE_TPM                 PPN_FEATURE(13) /* it keeps a VM's TPM, if its load says that it has swtpm */
#define PPN_FEATURE_METRICS             PPN_FEATURE(14) /* it keeps a day of metrics, and a history of requests */
/* it serves the web UI to permitted devices */
#define PPN_FEATURE_WEB                 PPN_FEATURE(15)
/* it runs, stores and unlocks encrypted VMs */
#define PPN_FEATURE_ENCRYPTION          PPN_FEATURE(16)
#define PPN_FEATURE_CPU_TYPES           PPN_FEATURE(17) /* it gives a VM the CPU of its config */
#define PPN_FEATURE_BACKUP_REPOSITORIES PPN_FEATURE(18) /* it reads repositories of version 2 */
#define PPN_FEATURE_BACKUP_STREAMS      PPN_FEATURE(19) /* it sends backups through tunnels */
/* it creates a VM from the raw bytes of a disk */
#define PPN_FEATURE_DISK_IMPORT         PPN_FEATURE(20)
/* it uses its replica for a VM that moves here */
#define PPN_FEATURE_MOVE_TO_REPLICA     PPN_FEATURE(21)
/* it sends and stores the snapshots of replicas */
#define PPN_FEATURE_REPLICA_SNAPSHOTS   PPN_FEATURE(22)
/* it lets a person's devices reach their VMs */
#define PPN_FEATURE_PEOPLE              PPN_FEATURE(23)
#define PPN_FEATURE_HTTPS               PPN_FEATURE(24) /* it serves the web UI over HTTPS */
#define PPN_FEATURE_OS_RELEASES         PPN_FEATURE(25) /* it distributes releases of PPN OS */
#define PPN_FEATURE_STATE_KEYS          PPN_FEATURE(26) /* it helps a locked PPN OS to open its state */
/* it checks TPM quotes, and accepts a new pool key */
#define PPN_FEATURE_SEALING             PPN_FEATURE(27)
#define PPN_FEATURE_APPS                PPN_FEATURE(28) /* it runs apps, and updates guests */
#define PPN_FEATURE_RESTORE_IN_PLACE    PPN_FEATURE(29) /* it restores a backup into an existing VM */
#define PPN_FEATURE_MAINTENANCE         PPN_FEATURE(30) /* it shows its journal and checks, and reboots */
#define PPN_FEATURE_PROBLEMS            PPN_FEATURE(31) /* it gives problems and next steps as data */
/* it wakes other machines, and reports how it can be woken */
#define PPN_FEATURE_WAKE                PPN_FEATURE(32)
#define PPN_FEATURE_USB_DEVICES         PPN_FEATURE(33) /* it gives a USB device to a VM */
#define PPN_FEATURE_TIME_ZONE           PPN_FEATURE(34) /* it follows the pool's time zone */
#define PPN_FEATURE_HARDWARE            PPN_FEATURE(35) /* it reports on its hardware */
#define PPN_FEATURE_APP_ACTIONS         PPN_FEATURE(36) /* it shows an app's status, and runs its actions */
#define PPN_FEATURE_WIFI_LAN            PPN_FEATURE(37) /* it connects a VM to the LAN over Wi-Fi */
#define PPN_FEATURE_SYNC                PPN_FEATURE(38) /* it sends, stores and replays write logs */
#define PPN_FEATURE_RELEASE_FEED                PPN_FEATURE(39) /* it follows a release feed */
#define PPN_FEATURE_BACKUP_VERIFICATION PPN_FEATURE(40) /* it verifies, repairs and deletes backups */
/* it keeps a hardware id, and the recovery phrase opens its backups */
#define PPN_FEATURE_RECOVERY            PPN_FEATURE(41)
#define PPN_FEATURE_RECOVERY_POINTS     PPN_FEATURE(42) /* it keeps and restores earlier states of replicas */
#define PPN_FEATURE_SCRUB               PPN_FEATURE(43) /* it scrubs disks, and serves blocks of replicas for repairs */
#define PPN_FEATURE_LAN_CHANGES         PPN_FEATURE(44) /* it changes LAN interfaces, and keeps a chosen MAC address */
#define PPN_FEATURE_RESCUE              PPN_FEATURE(45) /* it boots any VM from an ISO */
#define PPN_FEATURE_THIN                PPN_FEATURE(46) /* it reserves only the data of a thin disk */
#define PPN_FEATURE_TAGS                PPN_FEATURE(47) /* it keeps a VM's tags */
/* it runs, stores and backs up VMs with data disks */
#define PPN_FEATURE_DATA_DISKS          PPN_FEATURE(48)
#define PPN_FEATURE_CPU_PROFILES        PPN_FEATURE(49) /* it gives a VM the CPU profile for Windows */
/* it supports the devices in base/windows_devices.h */
#define PPN_FEATURE_WINDOWS_DEVICES     PPN_FEATURE(50)
#define PPN_FEATURE_SELFTEST            PPN_FEATURE(51) /* it takes part in a self-test */
#define PPN_FEATURE_PRIORITY            PPN_FEATURE(52) /* it starts VMs in the order of their priorities */
#define PPN_FEATURE_IO_LIMITS           PPN_FEATURE(53) /* it limits a VM's disk I/O */
#define PPN_FEATURE_MIN_MEMORY          PPN_FEATURE(54) /* it shrinks guests for a failover */
#define PPN_FEATURE_FIREWALL            PPN_FEATURE(55) /* it enforces --outbound and --no-internet */
#define PPN_FEATURE_VLAN                PPN_FEATURE(56) /* it connects a VM to a VLAN */
#define PPN_FEATURE_ROUTERS             PPN_FEATURE(57) /* it offers services only behind known routers */

/* Features that first ship in the same release may share a bit. Never add an alias of a bit that has
 * been released, because the nodes of that release would claim the new feature. */
/* it can send a backup starting at any piece */
#define PPN_FEATURE_RESUMABLE_RESTORES  PPN_FEATURE_BACKUP_VERIFICATION
#define PPN_FEATURE_APP_DOWNLOADS       PPN_FEATURE_SCRUB               /* it streams files from an app */
#define PPN_FEATURE_APP_READS           PPN_FEATURE_MIN_MEMORY          /* it runs the read-only actions of an app for a GET */
#define PPN_FEATURE_TEST_OVERLAYS       PPN_FEATURE_BACKUP_VERIFICATION /* its restore tests boot from an overlay */
#define PPN_FEATURE_BACKUP_VIEWS        PPN_FEATURE_SELFTEST            /* it reads --as-of, and announces the backups that it expires */
#define PPN_FEATURE_VPN_RELAY           PPN_FEATURE_SCRUB               /* it relays the VPN, or serves it through a relay */
#define PPN_FEATURE_VLAN_TAGS           PPN_FEATURE_ROUTERS             /* it drops a guest's own VLAN tags */
#define PPN_FEATURE_BACKUP_SECRETS      PPN_FEATURE_ROUTERS             /* it reads encrypted backup passwords */
/* clang-format on */

/* A node must have these even to store a replica or a backup of a VM that needs them. */
#define PPN_FEATURES_OF_FORMATS                                                                    \
    (PPN_FEATURE_DATA_DISKS | PPN_FEATURE_WINDOWS_DEVICES | PPN_FEATURE_FIREWALL | PPN_FEATURE_VLAN)

/* A node without one of these can run such a VM, but forgets the setting. So it gets neither the VM
 * nor a new replica, but may still start a replica that it has. */
#define PPN_FEATURES_OF_TUNING                                                                     \
    (PPN_FEATURE_PRIORITY | PPN_FEATURE_IO_LIMITS | PPN_FEATURE_MIN_MEMORY)

#define PPN_FEATURES_ALL (PPN_FEATURE(58) - 1)

/* Both functions describe the lowest bit of `features`, which must be one of PPN_FEATURES_ALL. The
 * name is the word in JSON ("root-login"). The text completes "it cannot ...". */
const char *ppn_feature_name(ppn_feature_set features);
const char *ppn_feature_text(ppn_feature_set features);
