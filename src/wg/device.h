// SPDX-License-Identifier: ISC
#pragma once

/* The WireGuard device of this node. It runs the tools `ip` and `wg` to make the interface and
 * to change peers. The tools run one after the other as child processes, so that nothing blocks the
 * loop and changes keep their order. The wg core (wg/wg.h) decides what to change.
 *
 * Backends, tried in this order for WG_MODE_AUTO: the kernel's module; `wireguard-go -f`, a
 * supervised child that is restarted with backoff (each restart is a WG_EVENT_RESET). WG_MODE_PLAIN
 * only puts the mesh address on an interface that exists, encrypts nothing, and is refused unless
 * PPN_LAB=1 is set.
 *
 * The address is ADDRESS/128 on the interface plus a route for the network's /48 through it, so
 * that WireGuard's AllowedIPs alone decide which peer a packet goes to. (Plain: ADDRESS/48
 * on-link.) The addresses of guests have routes through it, too, but not if the mesh is plain.
 *
 * If the path to a peer has a smaller MTU than the interface, the peer's AllowedIPs get their own
 * routes with that MTU. These routes have their own protocol number and are removed at the start.
 *
 * Rules of policy routing put all these routes before the routing table of a VPN.
 *
 * A kernel interface and its sessions stay when the daemon ends, and wg_device_open adopts them. So
 * a restart interrupts nothing. wireguard-go ends WG_OUTLIVES_MS after the daemon is killed.
 * wg_device_close(remove=true) undoes wg_device_open. The private key goes to the tools through a
 * pipe, never in arguments. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "wg/wg.h"

struct os_loop;
struct wg_device;

enum {
    WG_INTERFACE_MAX = 15,
    WG_PATH_MAX = 255,
    /* How long wireguard-go keeps running after the daemon dies. It is long enough for every
     * observer's next probe (gossip's period is half a second). It is shorter than the restart
     * delay of the service (dist/ppn-node.service.in: 2 s). */
    WG_OUTLIVES_MS = 1500
};

enum wg_mode { WG_MODE_AUTO, WG_MODE_KERNEL, WG_MODE_USERSPACE, WG_MODE_PLAIN };

enum wg_backend { WG_BACKEND_NONE, WG_BACKEND_KERNEL, WG_BACKEND_USERSPACE, WG_BACKEND_PLAIN };

/* "none", "kernel", "userspace", "plain". */
const char *wg_backend_name(enum wg_backend backend);

/* Addresses of the members' guests. */
struct wg_guests {
    uint8_t own4[16];   /* this node's address in range4, as ::ffff:a.b.c.d; zero: no IPv4 */
    uint8_t range4[16]; /* the range of all IPv4 addresses of guests */
    uint8_t range4_bits;
    uint8_t network6[16]; /* a /48: the same for IPv6; zero: none */
};

struct wg_device_config {
    char interface[WG_INTERFACE_MAX + 1]; /* to make; for PLAIN: the existing one */
    enum wg_mode mode;
    uint8_t private_key[WG_KEY_SIZE]; /* copied, wiped at close */
    uint16_t listen_port;             /* UDP */
    uint8_t address[16];              /* this node's mesh address; zero: no address or route */
    struct wg_guests guests;
    /* Called on the loop, never from inside wg_device_open or wg_device_run. */
    void *context;
    /* The device is up (failure NULL), or could not be made and never will be (failure set). */
    void (*on_ready)(void *context, enum wg_backend backend, const struct ppn_failure *failure);
    /* APPLIED, OBSERVED, RESET or ROUTES_GONE, to be handed to wg_step. Arrays live for the call.
     */
    void (*on_event)(void *context, const struct wg_event *event);
};

/* Starts making the device; on_ready tells the outcome. INVALID for a bad interface name,
 * UNAUTHORIZED for PLAIN without PPN_LAB=1, NO_MEMORY. */
enum ppn_error wg_device_open(struct os_loop *loop, const struct wg_device_config *config,
                              struct wg_device **device, struct ppn_failure *failure) PPN_CHECK;

/* Starts carrying out APPLY or OBSERVE (copied); exactly one on_event answers it. Call it only
 * after on_ready, and for one update at a time. Assertions check both. */
void wg_device_run(struct wg_device *device, const struct wg_update *update);

/* Changes the private key. The device gets it between two updates, or during its setup if that is
 * still running. Sessions with the old key end. After a failure it tries again before the next
 * update. */
void wg_device_key(struct wg_device *device, const uint8_t private_key[static WG_KEY_SIZE]);

/* From now on these are the addresses of guests. Does nothing if they were the same. */
void wg_device_guests(struct wg_device *device, const struct wg_guests *guests);

/* Call it when the machine's network changed. It restores the interface's addresses and routes if
 * another program removed them (NetworkManager does). The repair is immediate, but is delayed if it
 * is needed again and again. */
void wg_device_check(struct wg_device *device);

/* Stops everything, frees the device, calls nothing back. Ends wireguard-go and waits for it at
 * most 2 s. remove: also delete a kernel interface, and take the address off a plain one. */
void wg_device_close(struct wg_device *device, bool remove);

/* A new X25519 key pair from the system's randomness (libsodium, clamped as RFC 7748 says). */
void wg_key_pair(uint8_t private_key[static WG_KEY_SIZE], struct wg_key *public_key);

/* The public key of a private one. */
void wg_key_public(const uint8_t private_key[static WG_KEY_SIZE], struct wg_key *public_key);
