// SPDX-License-Identifier: ISC
#pragma once

/* Removing a device takes the admin key, whose machine may be off when a phone is lost. So any
 * trusted member can block a device with the shared setting "blocked-device/ID". Each node then
 * treats the device as removed. Nothing undoes a block. The failures are those of a shared setting;
 * a node of 0.3.0 passes it on, but goes on serving the device. */

struct node_flows;
struct node_device_blocks;

/* Keeps pool->blocked_devices current, and calls `changed` after a change. NULL: out of memory. */
struct node_device_blocks *node_device_blocks_open(const struct node_flows *flows,
                                                   void (*changed)(void *context), void *context);
/* NULL is allowed. */
void node_device_blocks_close(struct node_device_blocks *blocks);
