// SPDX-License-Identifier: ISC
#pragma once

/* The daemon's side of ppn-usb (services/backup/usb/usb.h). It sends the requests, and runs a watch that
 * mounts the disks of this machine's destinations whenever they are plugged in. */

#include <jansson.h>
#include <stdint.h>

#include "lib/base/error.h"

struct node_pool;
struct node_usb;
struct node_usb_call;

/* One of `answer` and `failure` is NULL. UNSUPPORTED means that nothing listens on the socket. A
 * descriptor that ppn-usb has passed is "fd" in the answer, and is closed after the call. */
typedef void node_usb_fn(void *context, json_t *answer, const struct ppn_failure *failure);

/* Takes ownership of `request`. `done` is called once, from the loop, after the call has been
 * freed. If this returns NULL, it sets `failure`, and `done` is not called. */
struct node_usb_call *node_usb_ask(struct node_usb *usb, json_t *request, node_usb_fn *done,
                                   void *context, struct ppn_failure *failure);
/* The same, to mount the disk of a folder that may become a destination. If it does not become one,
 * the watch unmounts the disk. */
struct node_usb_call *node_usb_mount(struct node_usb *usb, const char *path, node_usb_fn *done,
                                     void *context, struct ppn_failure *failure);
/* `done` is not called, but ppn-usb finishes its work. NULL is allowed. */
void node_usb_cancel(struct node_usb_call *call);

/* How often the watch has mounted a disk. */
uint64_t node_usb_arrivals(const struct node_usb *usb);

/* `wanted` returns the destinations for a sync, or NULL while no sync may start. Returns NULL if
 * memory runs out. */
struct node_usb *node_usb_open(const struct node_pool *pool, json_t *(*wanted)(void *context),
                               void *context);
/* Remaining calls fail with CLOSED. The disks stay mounted. NULL is allowed. */
void node_usb_close(struct node_usb *usb);
