// SPDX-License-Identifier: ISC
#pragma once

/* Runs the metadata checks (vm_check.h) that are part of a VM's life cycle: before each launch, and
 * in the background after an unclean stop. Only vm_instance.c and its launch use them. */

struct ppn_failure;
struct vm_instance;

/* Starts the check before a launch, unless that has already run or is not needed. If it returns
 * true, the launch must wait until `resume` is called. */
bool vm_guard_begin_launch(struct vm_instance *instance, void (*resume)(struct vm_instance *));
/* Whether a launch that is still wanted is waiting for its check. */
bool vm_guard_delays_launch(const struct vm_instance *instance);
/* Whether the check has met a bad sector. QEMU would fail on it too, and in doing so lose the dirty
 * bitmap that the repair needs. */
bool vm_guard_refuses_launch(const struct vm_instance *instance, struct ppn_failure *why);
/* Whether the image could not be matched to the VM's disks (vm_image_fit.h). */
bool vm_guard_refuses_image(const struct vm_instance *instance, struct ppn_failure *why);
/* Lets the next launch skip its check, because the disk was checked when it arrived. */
void vm_guard_trust(struct vm_instance *instance);
void vm_guard_check_in_background(struct vm_instance *instance);
/* Cancels any check, and forgets its result. */
void vm_guard_reset(struct vm_instance *instance);
