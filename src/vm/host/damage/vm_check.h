// SPDX-License-Identifier: ISC
#pragma once

/* Keeps a disk with corrupt metadata from being used or copied.
 *
 *   usable --a check fails, or QEMU reports corruption--> corrupt --the owner decides--> usable
 *
 * Invariants:
 * - A check runs right before any work that would trust the tables: a launch, a resync, a round of
 *   a stopped VM, and work on snapshots. So there is no need to store that a check is due.
 * - The mark is `metadata` in the damage record. A later check never removes it, because tables
 *   that another program made consistent may still have lost data.
 * - A check only reads and tolerates writers, so it needs no lock and conflicts with nothing.
 *
 *   what happens                       then
 *   the mark cannot be stored          the next daemon finds the fault before it uses the disk
 *   the check itself cannot run        a launch continues, but nothing is copied
 *   the file is replaced meanwhile     the check starts over
 *   a salvage is interrupted           the mark stays, and the salvage can be repeated
 *
 * The steps below need only `host` and `id` in the script's scope. They fail with CORRUPT and the
 * cause DISK_CORRUPT if the disk is marked, and replace script->data. */

#include "lib/base/error.h"
#include "lib/base/id.h"

struct vm_host;
struct vm_instance;
struct vm_script;

/* Fails like a step if the VM's disk is marked. `failure` may be NULL. */
enum ppn_error vm_check_mark(const struct vm_host *host, const struct ppn_request_id *id,
                             struct ppn_failure *failure) PPN_CHECK;
void vm_mark_corrupt(struct vm_instance *instance, const char *cause);
void vm_unmark_corrupt(struct vm_instance *instance);

/* Reads nothing, and only fails for a marked disk. */
void vm_check_marked(struct vm_script *script);
/* Checks disk.qcow2, whether the VM runs or not. */
void vm_check_disk(struct vm_script *script);
/* Checks the LUKS header and the inner image of an encrypted VM that has no QEMU. It does nothing
 * for other VMs, or without the key. */
void vm_check_inner(struct vm_script *script);

/* These two make the tables of a marked disk consistent, at the cost of the data that the damaged
 * entries mapped. The VM must be held and off, and the mark stays. They fail with CORRUPT if the
 * disk cannot be salvaged. The first function leaves a struct vm_check_run in script->data. */
void vm_salvage_metadata(struct vm_script *script);
void vm_salvage_inner(struct vm_script *script);

enum qcow2_verdict : uint64_t;

struct vm_check_run {
    uint64_t inode;
    enum qcow2_verdict verdict;
    uint64_t offset; /* as in struct qcow2_finding */
    uint64_t lost_bytes;
};
