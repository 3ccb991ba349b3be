// SPDX-License-Identifier: ISC
#pragma once

/* The names of a replica's files, and the input and results of a blocking operation on them. */

#include "lib/model/disk.h"
#include "vm/host/state/vm_scope.h"
#include "vm/host/state/vm_trash_link.h"
#include "vm/replica/vm_replica_facts.h"
#include "vm/replica/vm_replica_redo_format.h"

#define VM_REPLICA_STATE     "state.json"
#define VM_REPLICA_DISK      "disk.qcow2"
#define VM_REPLICA_TABLE     "sums"
#define VM_REPLICA_OWN_PACK  "pack"
#define VM_REPLICA_IN_DISK   "in.qcow2"
#define VM_REPLICA_IN_LIST   "in.sums"
#define VM_REPLICA_IN_MAP    "in.map"
#define VM_REPLICA_IN_PACK   "in.pack"
#define VM_REPLICA_NEXT_DISK "next.qcow2"
#define VM_REPLICA_NEXT_LIST "next.sums"
#define VM_REPLICA_NEXT_PACK "next.pack"
#define VM_REPLICA_REDO      "redo"
#define VM_REPLICA_LOG       "log"
#define VM_REPLICA_LOG_DISK  "log.qcow2"
/* The table and the pack from before a survey, for the recovery point of a damaged replica. */
#define VM_REPLICA_OLD_TABLE "damaged.sums"
#define VM_REPLICA_OLD_PACK  "damaged.pack"

/* Changes when the disk file is replaced or written to. It is all zeros if there is no such
 * file. */
struct vm_replica_disk_version {
    uint64_t inode;
    int64_t modified_s, modified_ns;
};

/* The newest record of the redo log (vm_replica_redo.h). */
struct vm_replica_redo_state {
    uint64_t sequence;
    struct vm_checksum checksum;
    bool is_journal; /* the pending journal is durable only there, and next.* may be missing */
};

struct vm_replica_job {
    struct ppn_request_id id;
    struct vm_replica_facts facts;
    struct vm_replica_redo_state redo;
    char base[VM_PATH_MAX + 1]; /* the base image; "" if there is none or it is missing */
    char vm_directory[VM_PATH_MAX + 1], arrival_directory[VM_PATH_MAX + 1];
    char outgoing_directory[VM_PATH_MAX + 1], vms_root[VM_PATH_MAX + 1];
    bool has_disk, has_pack, has_snapshots; /* what the increment contains */
    bool from_log;                          /* its file is log.qcow2, not in.qcow2 */
    struct vm_replica_snapshot_update update;
    struct ppn_request_id recovery_point; /* the point that is being created */

    /* The results. */
    uint8_t stamp[8];
    struct vm_replica_disk_version version;
    uint64_t used_bytes, journal_bytes, log_bytes;
    bool shared;          /* the disk file has a second hard link outside the trash */
    bool is_vm;           /* that link is in STATE/vms */
    bool copies_on_write; /* the file system needs new blocks even to overwrite the disk */
    struct vm_snapshot_ids snapshots;
    /* the links of the disk; after `receive`, those of the increment */
    struct vm_trash_links trash;
    struct ppn_disk_figures space;
    uint64_t disk_bytes; /* the disk size of the increment */
    bool has_record;
    struct vm_record record;
    struct ppn_hash pack_hash;
};
