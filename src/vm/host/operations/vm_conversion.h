// SPDX-License-Identifier: ISC
#pragma once

/* Encrypts a VM with a new key, whether it is plain or already encrypted. The new files are created
 * beside the old ones, and a single write of the record switches to them.
 *
 *   stopping -> (copying -> comparing)+ -> sealing -> READY   |  recording -> replacing -> wiping
 *                      the VM is as it was                  decide          it has the new key
 *
 * Invariants:
 * 1. Until the record has the new key, no file of the VM changes, except for the disk's bitmaps.
 * 2. The record gets the new key only when all new files are on the disk, and each state of the new
 *    disk has been compared with its original.
 * 3. No file is renamed until both record.json and record.old.json have the new key.
 * 4. While the record says "encrypting", nothing is launched. The node renames the files
 *    automatically, even if the VM is in the trash, or the task was lost.
 * 5. Only what was renamed into the folder "plain" is overwritten.
 * 6. A sealed VM stays sealed, and no plaintext of an encrypted VM reaches a file.
 *
 *   what fails                    before the decision            after it
 *   ppn-node, or the power        it starts over with a new key   it continues, and needs no key
 *   the old key is unavailable    it waits
 *   the disk fills up             it fails, at the reserve        it waits; it needs little space
 *   qemu-img, swtpm, a compare    it fails
 *   the owner cancels             it ends                         refused
 *   the VM goes into the trash    it fails                        it continues
 *
 * After a failure the new files are deleted, and the VM is as it was. */

#include "lib/base/error.h"
#include "lib/base/time.h"
#include "vm/host/control/vm_hold.h"

/* From now on, the host finishes the renames of invariant 4 automatically. */
void vm_conversions_open(struct vm_host *host);

struct vm_conversion_request {
    bool sealed; /* the new key is wrapped with the sealing key */
    /* The id of the key that the VM had at the time of the request, or zeros. Any other id is that
     * of the new key. */
    uint8_t old_key_id[PPN_KEY_ID_SIZE];
    struct ppn_duration stop_timeout;
};

struct vm_conversion_plan {
    uint32_t snapshots;
    uint64_t needed_bytes; /* an estimate, until the old files are deleted */
    uint64_t free_bytes;   /* the free space beyond the disk's reserve */
};

/* Checks that the VM, this machine and the pool's key allow a conversion now. */
enum ppn_error vm_conversion_check(struct vm_host *host, const struct ppn_request_id *id,
                                   struct vm_conversion_plan *plan,
                                   struct ppn_failure *failure) PPN_CHECK;

/* Each hook is called from the loop, never from inside a function of this file. */
struct vm_conversion_hooks {
    /* Called when one of the steps above begins. While copying and comparing, the work is at disk
     * state number `state` out of `states`. From "wiping" on, the guest may be started. */
    void (*on_step)(void *context, const char *step, uint32_t state, uint32_t states);
    void (*on_progress)(void *context, uint64_t done_bytes, uint64_t total_bytes);
    /* Called when the new files are complete. The conversion then waits for vm_conversion_decide or
     * vm_conversion_cancel. */
    void (*on_ready)(void *context);
    /* Called once, after which the conversion is freed. `wiped` says that all old files were
     * overwritten. */
    void (*done)(void *context, bool wiped, const struct ppn_failure *failure);
};

struct vm_conversion;

/* After a crash, call it again. The hold and the hooks must outlive the conversion. Returns NULL if
 * memory runs out. */
struct vm_conversion *vm_conversion_begin(struct vm_host *host, const struct ppn_request_id *id,
                                          struct vm_hold *hold,
                                          const struct vm_conversion_request *request,
                                          const struct vm_conversion_hooks *hooks, void *context);
void vm_conversion_decide(struct vm_conversion *conversion);
/* Makes the conversion end with this failure. It is allowed only before vm_conversion_decide. */
void vm_conversion_cancel(struct vm_conversion *conversion, const struct ppn_failure *failure);
/* Stops at once, as a crash would, when the daemon ends. NULL is allowed. */
void vm_conversion_abandon(struct vm_conversion *conversion);
