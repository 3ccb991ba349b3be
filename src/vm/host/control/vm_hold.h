// SPDX-License-Identifier: ISC
#pragma once

/* A hold lets one task work on the disk of a VM. While it lasts:
 *
 *   - no QEMU is launched, unless the task allows it; a running one continues, and may exit;
 *   - vm_host_remove, _purge and _untrash are BUSY, and so is a _start that would launch;
 *   - the owner may still stop or kill the guest, which changes want_running as always;
 *   - vm_host_disown still ends the guest and trashes the VM, but no file is deleted.
 *
 * The task can stop the guest without changing want_running. The VM is then WAITING, and starts in
 * the usual way as soon as it may.
 *
 * A hold is not stored. It belongs to an id, even if that VM is not here yet. A resumed task takes
 * its hold again before the loop runs, preferably before vm_host_restore. No VM starts before
 * that. */

#include "lib/base/error.h"
#include "lib/base/id.h"
#include "lib/base/time.h"
#include "vm/core/vm_msg.h"
#include "vm/qemu/vm_image.h"

struct os_loop;
struct vm_hold;
struct vm_host;
struct vm_qmp;

enum vm_hold_guest {
    VM_HOLD_GONE, /* no such VM, or it is damaged, being removed or in the trash */
    /* it is starting or stopping, or QMP or its disk is busy: wait for `changed` */
    VM_HOLD_CHANGING,
    VM_HOLD_RUNS, /* QMP answers; the guest may be paused */
    VM_HOLD_OFF   /* no process */
};

/* `why` is a text for users, such as "it is being reverted", and is copied. `changed` may be NULL.
 * The loop calls it once after this call, and whenever vm_hold_guest changes. Fails with BUSY if
 * another task holds the VM. */
enum ppn_error vm_hold_take(struct vm_host *host, const struct ppn_request_id *id, const char *why,
                            void (*changed)(void *context), void *context, struct vm_hold **hold,
                            struct ppn_failure *failure) PPN_CHECK;
/* Call it before vm_host_close. NULL is allowed. */
void vm_hold_release(struct vm_hold *hold);

enum vm_hold_guest vm_hold_guest(const struct vm_hold *hold);
/* vm_hold_stop asks the guest to shut down, and kills it after the time-out (0 selects the
 * default). Both functions forbid launches again and can be repeated, and VM_HOLD_OFF follows. */
void vm_hold_stop(struct vm_hold *hold, struct ppn_duration timeout);
void vm_hold_kill(struct vm_hold *hold);
/* Sets whether QEMU may be launched, either by the owner or because the VM should run. A new hold
 * does not allow that. */
void vm_hold_allow_start(struct vm_hold *hold, bool allowed);
/* After starts were allowed, rounds wait for a moment, so that the task can open the disk. This lets
 * them run at once. */
void vm_hold_skip_head_start(struct vm_hold *hold);
/* While increments are paused, none is taken even if QEMU may be launched, and the replica counts
 * as current. So pause them only while nobody can write to the guest. */
void vm_hold_pause_increments(struct vm_hold *hold, bool paused);

struct os_loop *vm_hold_loop(const struct vm_hold *hold);
const char *vm_hold_directory(const struct vm_hold *hold);
/* Returns NULL in the state VM_HOLD_GONE. The result is valid until the caller returns to the
 * loop. */
const struct vm_record *vm_hold_record(const struct vm_hold *hold);
/* Gets the base image. Returns false if the VM has none, or the image is missing. */
bool vm_hold_image(const struct vm_hold *hold, struct vm_image *image);
/* Returns the connection for vm_qmp_call.h, or NULL if there is none. It is valid until the caller
 * returns to the loop. */
struct vm_qmp *vm_hold_qmp(const struct vm_hold *hold);

bool vm_host_increments_paused(const struct vm_host *host, const struct ppn_request_id *id);
/* Returns the `why` of the VM's hold, or NULL if the VM is not held. */
const char *vm_host_held(const struct vm_host *host, const struct ppn_request_id *id);

/* Returns the held VM's instance, or NULL in the state VM_HOLD_GONE. */
struct vm_instance *vm_hold_instance(const struct vm_hold *hold);
