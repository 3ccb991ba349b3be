// SPDX-License-Identifier: ISC
#pragma once

/* Declarations for the device's files only. device_tools.c has pure functions for the arguments and
 * the output of the tools. device_system.c has the operations on the system that need no
 * callback. */

#include "lib/base/slice.h"
#include "lib/base/time.h"
#include "lib/os/os_child.h"
#include "lib/os/os_supervisor.h"
#include "wg/device.h"

enum {
    WG_KEY_TEXT = 45,      /* base64 and NUL */
    WG_CIDR_TEXT = 56 + 4, /* "address/length" and NUL */
    WG_NETWORK_BITS = 48,  /* of the mesh */
    WG_ADDRESS_TEXT_MAX = 1024,
    WG_SET_ARGUMENTS_MAX = 3 + WG_BATCH_MAX * 8 + 1,
    WG_ROUTE_PROTOCOL = 201, /* of our routes for single peers: unassigned in rt_protos */
    WG_RULE_PRIORITY = 100,  /* before those of VPNs; debian/ppn.prerm has both numbers */
    WG_PREFIXES_MAX = WG_ALLOWED_MAX * WG_BATCH_MAX + WG_SINGLES_MAX, /* of one update */
    WG_ROUTES_TEXT_MAX = WG_PREFIXES_MAX * (WG_CIDR_TEXT + WG_INTERFACE_MAX + 64),
    WG_SET_TEXT_MAX = WG_PREFIXES_MAX * WG_CIDR_TEXT + WG_BATCH_MAX * (WG_KEY_TEXT + 56 + 8)
};

/* An argument vector for `wg set`; argv points into text and to the interface's name. */
struct wg_set_command {
    const char *argv[WG_SET_ARGUMENTS_MAX];
    char text[WG_SET_TEXT_MAX];
    size_t count, used;
};

void wg_set_command(struct wg_set_command *command, const char *interface,
                    const struct wg_update *update);

/* Writes the input of `ip -batch -` for an update that holds only routes. */
size_t wg_routes_script(char text[static WG_ROUTES_TEXT_MAX], const char *interface,
                        const struct wg_update *update);

/* "ADDRESS/length" with the address's host bits cleared. `length` counts all 128 bits, but the text
 * for an IPv4 address has the IPv4 prefix length (0..32). */
void wg_cidr_text(const uint8_t address[static 16], uint8_t length, char text[static WG_CIDR_TEXT]);

/* wg_tool_mentions: whether the tool's output contains these words. wg_tool_cause: the first line
 * of its error output, or else why it failed. That text is valid until the next call. */
bool wg_tool_mentions(const struct os_child_result *result, const char *words);
const char *wg_tool_cause(const struct os_child_result *result);

/* The result of `ip link add ... type wireguard`. UNSUPPORTED needs a clear answer from the kernel;
 * a timeout is UNCLEAR. */
enum wg_link {
    WG_LINK_MADE,
    WG_LINK_EXISTS,
    WG_LINK_NOT_PERMITTED,
    WG_LINK_NO_TOOL,
    WG_LINK_UNSUPPORTED,
    WG_LINK_UNCLEAR
};
enum wg_link wg_link_of(const struct os_child_result *result);

/* Writes the input of `ip -batch -` that gives the interface its addresses, MTU and routes, and
 * brings it up. It also works if some of these exist already. */
size_t wg_address_script(char text[static WG_ADDRESS_TEXT_MAX],
                         const struct wg_device_config *device, enum wg_backend backend);

/* Adds or removes the rules that keep packets for the mesh and for guests out of a VPN with its own
 * routing table. A failure is ignored: a kernel without such rules has no such VPN. */
void wg_set_rules(const struct wg_device_config *config, bool wanted);

/* The mesh needs IPv6 on its own interface, even if the machine has it switched off. */
void wg_enable_ipv6(const struct wg_device_config *config);

/* wireguard-go says this at `wg set`, the kernel when the interface comes up. */
#define WG_PORT_TAKEN "Address already in use"

/* What a person can do when the interface gets no address or does not come up. The text is valid
 * until the next call. */
const char *wg_address_advice(const struct wg_device_config *config,
                              const struct os_child_result *result);

bool wg_interface_name_valid(const char *name);

/* ---- device_system.c ---- */

/* wireguard-go's control socket. */
void wg_socket_path(const char *interface, char path[static WG_PATH_MAX]);
/* Removes the socket that a killed wireguard-go left. Otherwise the next wireguard-go would seem
 * ready too early. */
void wg_remove_socket(const char *interface);

/* Starts wireguard-go in the foreground. It ends shortly after this process dies, for whatever
 * reason (hold_main.c). Without the daemon it would keep peers that the log may have revoked. */
bool wg_start_userspace(struct os_supervisor *supervisor, const char *interface) PPN_CHECK;

/* Whether the interface has its addresses and their routes. */
bool wg_holds_addresses(const struct wg_device_config *config);

/* Checks the configuration for wg_device_open. */
enum ppn_error wg_check_config(const struct wg_device_config *config,
                               struct ppn_failure *failure) PPN_CHECK;

/* Deletes a kernel interface, or the address on a plain one; waits 2 s at most. */
void wg_take_away(const struct wg_device_config *device, enum wg_backend backend);
