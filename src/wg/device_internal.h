// SPDX-License-Identifier: ISC
#pragma once

/* What the device's files share: the tools' arguments and output as pure functions
 * (device_tools.c), and what the device does to the system without looking back
 * (device_system.c). */

#include "base/slice.h"
#include "base/time.h"
#include "os/os_child.h"
#include "os/os_supervisor.h"
#include "wg/device.h"

enum {
    WG_KEY_TEXT = 45,      /* base64 and NUL */
    WG_CIDR_TEXT = 56 + 4, /* "address/length" and NUL */
    WG_NETWORK_BITS = 48,  /* of the mesh */
    WG_ADDRESS_TEXT_MAX = 1024,
    WG_SET_ARGUMENTS_MAX = 3 + WG_BATCH_MAX * 8 + 1,
    WG_ROUTE_PROTOCOL = 201, /* of our routes for single peers: unassigned in rt_protos */
    WG_RULE_PRIORITY = 100,  /* before those of VPNs; tools/install has both numbers */
    WG_PREFIXES_MAX = WG_ALLOWED_MAX * WG_BATCH_MAX + WG_SINGLES_MAX, /* of one update */
    WG_ROUTES_TEXT_MAX = WG_PREFIXES_MAX * (WG_CIDR_TEXT + WG_INTERFACE_MAX + 48),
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

/* Lines for `ip -batch -`: the routes of an update that holds nothing else. */
size_t wg_routes_script(char text[static WG_ROUTES_TEXT_MAX], const char *interface,
                        const struct wg_update *update);

/* The output of `wg show NAME dump`: the interface's line, then one line a peer. Strict: a field
 * too many, a malformed number or an unfinished line is CORRUPT, more than WG_DEVICE_PEERS_MAX
 * peers TOO_BIG. *peers is malloc'ed (free it), also when there are none. */
enum ppn_error wg_dump_parse(struct ppn_slice text, struct ppn_wall now, struct wg_observed **peers,
                             size_t *count) PPN_CHECK;

/* "ADDRESS/length" with the address's host bits cleared. `length` counts all 128 bits, but the text
 * for an IPv4 address says how many of the 32. */
void wg_cidr_text(const uint8_t address[static 16], uint8_t length, char text[static WG_CIDR_TEXT]);

/* Whether a tool said these words, and what it said went wrong: its own first words, or why it
 * could not run. The text lives until the next call. */
bool wg_tool_mentions(const struct os_child_result *result, const char *words);
const char *wg_tool_cause(const struct os_child_result *result);

/* What came of `ip link add ... type wireguard`. Only the kernel itself can say that it has no
 * WireGuard; a tool that took too long says nothing. */
enum wg_link {
    WG_LINK_MADE,
    WG_LINK_EXISTS,
    WG_LINK_NOT_PERMITTED,
    WG_LINK_NO_TOOL,
    WG_LINK_UNSUPPORTED,
    WG_LINK_UNCLEAR
};
enum wg_link wg_link_of(const struct os_child_result *result);

/* Lines for `ip -batch -` that give the interface its addresses, MTU and routes, and set it up;
 * right again whatever of that is there. */
size_t wg_address_script(char text[static WG_ADDRESS_TEXT_MAX],
                         const struct wg_device_config *device, enum wg_backend backend);

/* Puts or takes away the rules that keep packets for the mesh and for guests out of a VPN with its
 * own routing table. A failure is ignored: a kernel without such rules has no such VPN. */
void wg_set_rules(const struct wg_device_config *config, bool wanted);

bool wg_interface_name_valid(const char *name);

/* ---- device_system.c ---- */

/* wireguard-go's control socket. */
void wg_socket_path(const char *interface, char path[static WG_PATH_MAX]);
/* One that a killed wireguard-go left would be taken for the next one's. */
void wg_remove_socket(const char *interface);

/* In the foreground, and ended when this process dies, however that happens: a wireguard-go without
 * its daemon would keep peers that the log may have revoked. Not in the same moment, though, see
 * hold_main.c. */
bool wg_start_userspace(struct os_supervisor *supervisor, const char *interface) PPN_CHECK;

/* Whether the interface has its addresses and their routes. */
bool wg_holds_addresses(const struct wg_device_config *config);

/* The refusals of wg_device_open. */
enum ppn_error wg_check_config(const struct wg_device_config *config,
                               struct ppn_failure *failure) PPN_CHECK;

/* Deletes a kernel interface, or the address on a plain one; waits 2 s at most. */
void wg_take_away(const struct wg_device_config *device, enum wg_backend backend);
