// SPDX-License-Identifier: ISC
#pragma once

/* The damage record says what is known to be wrong with a VM's disk, and how far its scrub has
 * progressed. It is stored as damage.json in the VM's folder (docs/internals/scrub.md). It
 * describes the disk on this machine, so it follows the VM into the trash, but not to another
 * machine.
 *
 * Offsets refer to disk.qcow2. For an encrypted VM, they are offsets in the LUKS volume. */

#include "lib/base/error.h"
#include "lib/base/id.h"
#include "lib/base/slice.h"
#include "lib/model/damage.h"
#include "vm/scrub/core/scrub_ranges.h"

struct vm_instance;

enum { VM_DAMAGE_VERSION = 1, VM_DAMAGE_FILE_MAX = 64 * 1024 };

struct vm_damage {
    bool metadata;       /* the qcow2 header or tables are corrupt */
    bool inner_accepted; /* the owner accepted invalid tables inside the LUKS volume (vm_check.h) */
    struct scrub_ranges ranges;
    struct scrub_ranges corrupt;     /* the damaged ranges that were readable, but had wrong data */
    bool search;                     /* a read has failed at an unknown offset */
    uint32_t failed_reads;           /* the running QEMU's failed reads that were already noticed */
    int64_t failed_read_unix_ms;     /* when the last failed read started a search */
    char snapshot[PPN_NAME_MAX + 1]; /* a damaged snapshot, or "" */
    struct ppn_request_id snapshot_id;

    uint32_t repairs; /* these three are as in struct ppn_damage_status */
    int64_t repaired_unix_ms, scrubbed_unix_ms;

    int64_t started_unix_ms; /* when an unfinished scrub started, or 0 */
    /* the snapshot that the scrub is reading; zero for the disk */
    struct ppn_request_id scrub_snapshot;
    uint32_t scrub_block; /* where the scrub continues */
    bool lacks_checksums; /* the source table was lost, so a scrub is due */
    bool pausing;         /* a repair may have paused the guest */
};

/* The result is never NULL, and is valid for as long as the instance exists. After a change, call
 * vm_damage_changed. */
struct vm_damage *vm_damage_of(const struct vm_instance *instance);
/* Updates the VM's status at once. It is published and stored from the loop, with retries. */
void vm_damage_changed(struct vm_instance *instance);
/* Whether all changes are on the disk. */
bool vm_damage_stored(const struct vm_instance *instance);

/* Reports bytes of disk.qcow2 that could not be read. They count as damage until they have been
 * examined, and a repair begins automatically. If `bytes` is 0, the offset is unknown, and the
 * entire disk is searched. */
void vm_scrub_suspect(struct vm_instance *instance, uint64_t offset, uint64_t bytes);

/* The virtual size of disk.qcow2. */
uint64_t vm_damage_disk_bytes(const struct vm_instance *instance);
/* Describes the damaged ranges, with the cause DISK_DAMAGED. Returns NULL if there are none. */
const struct ppn_failure *vm_damage_failure(const struct vm_instance *instance,
                                            struct ppn_failure *failure);
/* Records the verdict on one block. */
void vm_damage_set(struct vm_instance *instance, uint32_t block, enum scrub_state state,
                   bool corrupt);
/* After a revert, the damaged ranges are examined again. Corrupt ones stay, because the snapshot may
 * share their data, and no checksum would show that any more. */
void vm_damage_reverted(struct vm_instance *instance);
/* The same for all ranges, after the entire disk has been restored or rewritten. */
void vm_damage_replaced(struct vm_instance *instance);

/* Reads the record in a VM's folder, and blocks. Without a usable file, the record is empty. */
void vm_damage_read(const char *directory, struct vm_damage *damage);
/* The caller frees the text. Returns NULL if memory runs out. */
char *vm_damage_text(const struct vm_damage *damage);
/* Fails with INVALID if the text is malformed, or with VERSION if a newer PPN wrote it. */
enum ppn_error vm_damage_parse(struct ppn_slice text, struct vm_damage *damage) PPN_CHECK;

/* These are for vm_instance_add and vm_instance_drop. Opening returns false if memory runs out. */
bool vm_damage_open(struct vm_instance *instance);
void vm_damage_close(struct vm_instance *instance);
