// SPDX-License-Identifier: ISC
#pragma once

/* Removing a device needs the admin key, whose machine may be off when a phone is lost. So any
 * trusted member can block a device with the shared setting "blocked-device/ID", and each node then
 * treats the device as removed. A block cannot be undone. It can fail in the same ways as any
 * shared setting. */

struct node_flows;
struct node_device_blocks;

/* Keeps pool->blocked_devices current, and calls `changed` after a change. Returns NULL if memory
 * runs out. */
struct node_device_blocks *node_device_blocks_open(const struct node_flows *flows,
                                                   void (*changed)(void *context), void *context);
/* NULL is allowed. */
void node_device_blocks_close(struct node_device_blocks *blocks);
