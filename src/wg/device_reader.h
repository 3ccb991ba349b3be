// SPDX-License-Identifier: ISC
#pragma once

/* Reads the peers of a WireGuard device, through netlink or wireguard-go's control socket. That
 * happens every two seconds, so starting `wg show` for it would be a quarter of an idle node's CPU
 * time. */

#include "lib/os/os_loop.h"
#include "wg/device.h"
#include "wg/device_peers.h"

/* Set the first four fields, and zero the rest. */
struct wg_reader {
    struct os_loop *loop;
    const char *interface;
    void *context;
    void (*done)(void *context, const struct wg_peer_list *list); /* the list is borrowed */

    struct os_stream *stream; /* to wireguard-go; it stays open between reads */
    struct os_closure finish;
    struct wg_peer_list list;
    bool reading;
};

/* `done` is called once, and never from inside this call. */
void wg_reader_start(struct wg_reader *reader, enum wg_backend backend);
/* Cancels a read without calling `done`, and closes the connection. */
void wg_reader_stop(struct wg_reader *reader);
