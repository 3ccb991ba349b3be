// SPDX-License-Identifier: ISC
#pragma once

/* The list of a VM's snapshots, which is stored as snapshots.json in its folder. The snapshots
 * themselves are inside disk.qcow2, each under a tag derived from its id. Each snapshot's firmware
 * state is in separate files. PPN 0.2.0 ignores all of these, and runs the VM as before. */

#include <stdint.h>

#include "lib/base/error.h"
#include "lib/base/id.h"
#include "lib/base/name.h"
#include "lib/base/slice.h"
#include "lib/model/vm.h"
#include "lib/model/vm_firmware_state.h"

enum {
    VM_SNAPSHOTS_TAKEN_MAX = 32, /* the limit for snapshots that users take */
    /* the limit for reverts, each of which adds a snapshot */
    VM_SNAPSHOTS_KEPT_MAX = 48,
    VM_SNAPSHOTS_MAX = VM_SNAPSHOTS_KEPT_MAX + 1, /* plus a temporary one */
    VM_SNAPSHOTS_VERSION = 1,
    VM_SNAPSHOTS_FILE_MAX = 32768,
    VM_SNAPSHOT_TAG = 64 /* bytes for a tag or the name of a file */
};
#define VM_SNAPSHOTS_FILE "snapshots.json"
#define VM_SNAPSHOTS_OLD  "snapshots.old.json"
/* During a restore in place, this subfolder of the VM's folder contains the disk and the firmware
 * state from the backup. */
#define VM_FETCHED_FOLDER "restore"

enum vm_snapshot_state { VM_SNAPSHOT_TAKING, VM_SNAPSHOT_READY, VM_SNAPSHOT_REMOVING };

/* The state of the guest's file systems in a snapshot. */
enum vm_snapshot_guest {
    VM_SNAPSHOT_RUNNING, /* as after a power cut */
    VM_SNAPSHOT_FROZEN,  /* the guest's agent had flushed them */
    VM_SNAPSHOT_STOPPED  /* the VM was off */
};

struct vm_snapshot {
    struct ppn_request_id id;
    char name[PPN_NAME_MAX + 1]; /* empty for a temporary snapshot */
    enum vm_snapshot_state state;
    enum vm_snapshot_guest guest;
    bool in_use; /* an export is reading the snapshot; this is not stored */
    int64_t created_unix_ms;
    /* The VM's configuration when the snapshot was taken. A revert does not restore it. */
    char vm_name[PPN_NAME_MAX + 1];
    uint64_t memory_bytes, disk_bytes;
    uint32_t vcpus;
    /* These are stored only for a snapshot that was a recovery point. All other snapshots were
     * taken by the VM itself, so they always fit, because its disks never shrink. */
    uint64_t data_disks[PPN_DATA_DISKS_MAX], data_disk_offsets[PPN_DATA_DISKS_MAX];
};

struct vm_snapshots {
    uint32_t count;
    struct vm_snapshot all[VM_SNAPSHOTS_MAX]; /* the oldest first */
    struct ppn_request_id reverting;          /* the task that is reverting, or zero */
    struct ppn_request_id reverted;           /* the last task that completed a revert */
    bool unchecked;      /* a change was interrupted; repair the disk when the VM is next off */
    uint64_t held_bytes; /* at most this much of disk.qcow2 belongs to snapshots */
};

/* Returns the snapshot's name inside the disk, as in `qemu-img convert -l snapshot.name=TAG`. */
void vm_snapshot_tag(const struct vm_snapshot *snapshot, char tag[static VM_SNAPSHOT_TAG]);
/* Returns the name of the file in the VM's folder that stores this firmware state for the
 * snapshot. */
void vm_snapshot_firmware_file(const struct ppn_request_id *id, enum vm_firmware_state which,
                               char name[static VM_SNAPSHOT_TAG]);
/* Extracts the snapshot's id from such a name. Returns false for any other name. */
bool vm_snapshots_firmware_id(const char *name, struct ppn_request_id *id);
/* Whether a file with this name must be transferred with disk.qcow2 to keep its snapshots complete.
 * None of these files changes while another task has locked the VM. */
bool vm_snapshots_own_file(const char *name);

const char *vm_snapshot_guest_name(enum vm_snapshot_guest guest);

/* Returns CONFLICT if the snapshot has more or larger disks than the config (lib/model/disk_fit.h). */
enum ppn_error vm_snapshot_check_fit(const struct vm_snapshot *snapshot,
                                     const struct ppn_vm_config *config,
                                     struct ppn_failure *failure) PPN_CHECK;

/* These two return NULL if there is no such snapshot. */
struct vm_snapshot *vm_snapshots_by_id(struct vm_snapshots *list, const struct ppn_request_id *id);
struct vm_snapshot *vm_snapshots_by_name(struct vm_snapshots *list, const char *name);
void vm_snapshots_drop(struct vm_snapshots *list, struct vm_snapshot *snapshot);
/* Whether an operation was interrupted. */
bool vm_snapshots_unfinished(const struct vm_snapshots *list);
/* Returns an unused name of the form PREFIX-N, where N is higher than the numbers in use. */
void vm_snapshots_free_name(const struct vm_snapshots *list, const char *prefix,
                            char name[static PPN_NAME_MAX + 1]);

/* Makes the list agree with the disk. `found` is the array "snapshots" from QEMU's image
 * information, and may be malformed or NULL. Afterwards every entry exists in the disk, and is
 * READY or REMOVING. A PPN snapshot that is missing from the list is added as recovered-N.
 * Temporary snapshots become REMOVING, except `keep` and those in use. Snapshots that a user
 * created with qemu-img are left alone. Pure. */
struct json_t;
void vm_snapshots_reconcile(struct vm_snapshots *list, const struct json_t *found,
                            const struct ppn_request_id *keep);

/* Returns the list as JSON, which the caller frees, or NULL if memory runs out. */
char *vm_snapshots_text(const struct vm_snapshots *list);
/* Returns VERSION if a newer PPN wrote the text, and INVALID if it is damaged. Pure. */
enum ppn_error vm_snapshots_parse(struct ppn_slice text, struct vm_snapshots *list,
                                  struct ppn_failure *failure) PPN_CHECK;
/* A missing file gives an empty list. If the file is damaged, its previous version is read; if that
 * is damaged too, the result is CORRUPT and an empty list. The result is VERSION if a newer PPN
 * wrote the file. */
enum ppn_error vm_snapshots_read(const char *directory, struct vm_snapshots *list,
                                 struct ppn_failure *failure) PPN_CHECK;
/* Writes the list durably, and deletes the firmware state of snapshots that are gone. It blocks. */
enum ppn_error vm_snapshots_write(const char *directory, const struct vm_snapshots *list,
                                  struct ppn_failure *failure) PPN_CHECK;
/* Saves the VM's firmware state for the snapshot, or restores it if `back` is set. A missing or
 * damaged file is skipped, so that a revert is still possible and can repair it. The result becomes
 * durable with the next vm_snapshots_write. It blocks. */
enum ppn_error vm_snapshot_copy_firmware(const char *directory, const struct vm_snapshot *snapshot,
                                         bool back, struct ppn_failure *failure) PPN_CHECK;
/* Replaces the UEFI variables of the VM and of all its snapshots with those of a new VM. */
enum ppn_error vm_snapshots_reset_uefi(const char *directory,
                                       struct ppn_failure *failure) PPN_CHECK;
/* Restores the firmware state that is in VM_FETCHED_FOLDER. A sealed VM keeps its UEFI variables,
 * because anyone with access to the backup could have changed the variables there. */
enum ppn_error vm_snapshot_copy_fetched_firmware(const char *directory, bool sealed,
                                                 struct ppn_failure *failure) PPN_CHECK;
