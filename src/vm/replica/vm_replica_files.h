// SPDX-License-Identifier: ISC
#pragma once

/* The files of a replica, and all that blocks on them. Each function is a work of vm_script.h whose
 * `data` is a job. */

#include "os/os_file.h"
#include "vm/move/vm_script.h"
#include "vm/replica/vm_replica_facts.h"

#define VM_REPLICA_STATE     "state.json"
#define VM_REPLICA_DISK      "disk.qcow2"
#define VM_REPLICA_TABLE     "sums"
#define VM_REPLICA_OWN_PACK  "pack"
#define VM_REPLICA_IN_DISK   "in.qcow2"
#define VM_REPLICA_IN_PACK   "in.pack"
#define VM_REPLICA_NEXT_DISK "next.qcow2"
#define VM_REPLICA_NEXT_LIST "next.sums"
#define VM_REPLICA_NEXT_PACK "next.pack"

struct vm_replica_job {
    struct ppn_request_id id;
    struct vm_replica_facts facts;
    char base[VM_PATH_MAX + 1]; /* "": it needs none, or it is missing */
    char vm_directory[VM_PATH_MAX + 1], arrival_directory[VM_PATH_MAX + 1];
    bool has_disk, has_pack; /* of the increment */

    /* What was found. */
    uint8_t stamp[8];
    uint64_t used_bytes, journal_bytes;
    bool shared; /* the disk has another name */
    bool is_vm;  /* and that is in STATE/vms */
    struct os_space space;
    uint64_t disk_bytes; /* of the increment */
    bool has_record;
    struct vm_record record;
    struct ppn_hash pack_hash;
};

/* The directory leaves room for every name. */
void vm_replica_file(const char *directory, const char *name, char path[static VM_PATH_MAX + 1]);

/* Finds `stamp` to `space`. It never fails. */
enum ppn_error vm_replica_work_look(struct vm_work *work);
/* Writes the facts. */
enum ppn_error vm_replica_work_save(struct vm_work *work);

/* Renames in.* to next.*, checks them as far as that needs no child, and finds `disk_bytes`, `record`
 * and `pack_hash`. */
enum ppn_error vm_replica_work_receive(struct vm_work *work);
/* Makes next.* durable, and looks. */
enum ppn_error vm_replica_work_sync(struct vm_work *work);
/* Does what the journal says, after the commit, and looks. */
enum ppn_error vm_replica_work_finish(struct vm_work *work);
/* Deletes next.* unless they are the journal, and in.* if the job has them. */
enum ppn_error vm_replica_work_tidy(struct vm_work *work);

/* Finds `record` and `pack_hash` in the pack, or in that of the journal. */
enum ppn_error vm_replica_work_read_pack(struct vm_work *work);
/* Checks the header of the disk. */
enum ppn_error vm_replica_work_read_header(struct vm_work *work);
/* Makes the table anew from next.sums, and looks. */
enum ppn_error vm_replica_work_new_table(struct vm_work *work);

/* Gives the arrival the disk and the files of the pack, and looks. */
enum ppn_error vm_replica_work_share(struct vm_work *work);
