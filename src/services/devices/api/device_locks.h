// SPDX-License-Identifier: ISC
#pragma once

/* A device with the `operate` permission can read encrypted VMs, and the admin key that grants it
 * may be on a stolen laptop. So in a pool with a key, a device is read-only until a machine at home
 * unlocks it. The node where the device's tunnel ends stores the unlock. For a device of the VPN,
 * the unlock also goes into a shared setting, from which each trusted member stores it locally.
 *
 *   locked -> unlocked   POST /v1/devices/ID/unlock, once it is on the disk
 *   unlocked -> locked   the device loses `operate`, or is removed
 *
 *   failure                    result
 *   the disk is full           the store uses its reserve; without one the unlock fails
 *   `operate` was regained     the device is locked: its record has an older count of demotions
 *   the record is damaged      the device is locked
 *   the device's node is off   the unlock fails; an alarm of that node names the command */

#include "lib/store/store.h"
#include "node/pool/shared_settings.h"

struct node_device;
struct node_flows;

/* A person's device always has a lock, because the person can be allowed to operate a VM without an
 * admin key. */
bool node_device_has_lock(const struct node_device *device);
/* Whether a device is locked. Its tunnel must end on this node. */
bool node_device_locked(const struct node_flows *flows, const struct node_device *device);
/* `done` is called in the same way as by store_commit. */
void node_device_unlock(const struct node_flows *flows, const struct node_device *device,
                        store_done_fn *done, void *context);
/* Tells the trusted members which devices of the VPN are unlocked here. `done` is called in the
 * same way as by node_shared_set. */
enum ppn_error node_device_unlocks_share(const struct node_flows *flows, node_shared_done_fn *done,
                                         void *context, struct ppn_failure *failure) PPN_CHECK;
/* Stores the unlocks that another member has shared, if that member is at home. Returns true if it
 * should be called again later, because this node may still learn of a device, or of where that
 * member is. */
bool node_device_unlocks_adopt(const struct node_flows *flows);
/* Call this when the log has changed. It deletes the unlocks of devices that lost `operate`. */
void node_device_locks_follow(const struct node_flows *flows);
