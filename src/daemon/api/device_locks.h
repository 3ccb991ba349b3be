// SPDX-License-Identifier: ISC
#pragma once

/* Whoever operates can read encrypted VMs, and the admin key that gives a device this right may be on
 * a stolen laptop. So in a pool with a key, a device only looks until a machine at home unlocks it.
 * The node where its tunnel ends stores that.
 *
 *   locked -> unlocked   POST /v1/devices/ID/unlock, once it is on the disk
 *   unlocked -> locked   the device loses the right `operate`, or is removed
 *
 *   failure                    result
 *   the disk is full           the store uses its reserve; without one the unlock fails
 *   the right came back unseen the device is locked: its record has an older count of demotions
 *   the record is damaged      the device is locked
 *   the device's node is off   the unlock fails; an alarm of that node names the command */

#include "store/store.h"

struct node_device;
struct node_flows;

/* For a device whose tunnel ends here. */
bool node_device_locked(const struct node_flows *flows, const struct node_device *device);
/* `done` is called as by store_commit. */
void node_device_unlock(const struct node_flows *flows, const struct node_device *device,
                        store_done_fn *done, void *context);
/* The log changed. */
void node_device_locks_follow(const struct node_flows *flows);
