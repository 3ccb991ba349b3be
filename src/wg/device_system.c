// SPDX-License-Identifier: ISC
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/model/endpoint.h"
#include "lib/base/log.h"
#include "lib/os/os_child.h"
#include "lib/os/os_file.h"
#include "lib/os/os_lab.h"
#include "lib/os/os_net.h"
#include "lib/os/os_process.h"
#include "wg/device_internal.h"

void wg_socket_path(const char *interface, char path[static WG_PATH_MAX])
{
    snprintf(path, WG_PATH_MAX, "/var/run/wireguard/%s.sock", interface);
}

void wg_remove_socket(const char *interface)
{
    struct ppn_failure failure;
    char path[WG_PATH_MAX];
    wg_socket_path(interface, path);
    if (os_file_remove(path, &failure) != PPN_OK)
        ppn_log(PPN_LOG_WARN, "wireguard-socket-stale", "cause=\"%s\"", failure.text);
}

bool wg_start_userspace(struct os_supervisor *supervisor, const char *interface)
{
    /* WG_PROCESS_FOREGROUND stops wireguard-go from advising the kernel's module.
     *
     * GOMAXPROCS limits it to one core. With more, Go's runtime wakes about 60 times after each
     * packet, because it polls a thread that blocks in recvmsg for 10 ms. That was most of an idle
     * node's CPU time. */
    static const char *const environment[] = {
        "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
        "WG_PROCESS_FOREGROUND=1", "GOMAXPROCS=1", NULL};
    char hold[OS_PROGRAM_MAX], self[16], grace_ms[16];
    os_process_program("ppn-hold", hold);
    snprintf(self, sizeof(self), "%d", (int)getpid());
    snprintf(grace_ms, sizeof(grace_ms), "%d", WG_OUTLIVES_MS);
    const char *argv[] = {hold, self, grace_ms, "wireguard-go", "-f", interface, NULL};
    struct os_child_config config = {
        .argv = argv, .environment = environment, .output = OS_CHILD_INHERIT};
    return os_supervisor_run(supervisor, &config);
}

void wg_take_away(const struct wg_device_config *device, enum wg_backend backend)
{
    char own[WG_CIDR_TEXT];
    const char *name = device->interface;
    wg_cidr_text(device->address, 128, own);
    *strchr(own, '/') = '\0';
    strncat(own, "/48", sizeof(own) - strlen(own) - 1);
    const char *delete_link[] = {"ip", "link", "del", "dev", name, NULL};
    const char *delete_address[] = {"ip", "-6", "addr", "del", own, "dev", name, NULL};
    struct os_child_config config = {.timeout = ppn_seconds(2)};
    struct os_child_result result;
    config.argv = backend == WG_BACKEND_KERNEL ? delete_link : delete_address;
    if (os_child_run_sync(&config, &result, NULL) == PPN_OK)
        os_child_result_free(&result);
}

static void set_rule(const uint8_t network[static 16], uint8_t bits, bool wanted)
{
    const struct os_net_rule rule = {network, bits, WG_ROUTE_PROTOCOL, WG_RULE_PRIORITY};
    if (!ppn_address_is_zero(network))
        (void)os_net_set_rule(&rule, wanted);
}

void wg_set_rules(const struct wg_device_config *config, bool wanted)
{
    uint8_t mesh[16] = {0}, guests[16] = {0};
    memcpy(mesh, config->address, WG_NETWORK_BITS / 8);
    memcpy(guests, config->guests.network6, WG_NETWORK_BITS / 8);
    set_rule(mesh, WG_NETWORK_BITS, wanted);
    set_rule(guests, WG_NETWORK_BITS, wanted);
    set_rule(config->guests.range4, config->guests.range4_bits, wanted);
}

void wg_enable_ipv6(const struct wg_device_config *config)
{
    char path[WG_PATH_MAX], value[16];
    struct ppn_failure failure = {0};
    snprintf(path, sizeof(path), "/proc/sys/net/ipv6/conf/%s/disable_ipv6", config->interface);
    if (config->mode != WG_MODE_PLAIN && os_file_read_text(path, value, sizeof(value)) == PPN_OK &&
        value[0] != '0' && os_file_write_control(path, "0", &failure) != PPN_OK)
        ppn_log(PPN_LOG_WARN, "mesh-interface", "cause=\"%s\"", failure.text);
}

const char *wg_address_advice(const struct wg_device_config *config,
                              const struct os_child_result *result)
{
    static char text[PPN_FAILURE_TEXT_MAX];
    if (config->mode == WG_MODE_PLAIN)
        return "--mesh plain needs an interface that exists, given with --interface";
    if (!os_file_exists("/proc/sys/net/ipv6"))
        return "the mesh needs IPv6: remove ipv6.disable=1 from the kernel's command line";
    if (!wg_tool_mentions(result, WG_PORT_TAKEN))
        return "see whether other software manages this interface";
    snprintf(text, sizeof(text),
             "UDP port %u is taken, perhaps by another WireGuard: free it, or write "
             "listen = PORT into /etc/ppn/ppn-node.conf",
             config->listen_port);
    return text;
}

bool wg_holds_addresses(const struct wg_device_config *config)
{
    const struct wg_guests *guests = &config->guests;
    const char *name = config->interface;
    return os_net_holds(name, config->address, config->address, WG_NETWORK_BITS) &&
           (ppn_address_is_zero(guests->network6) ||
            os_net_holds(name, config->address, guests->network6, WG_NETWORK_BITS)) &&
           (ppn_address_is_zero(guests->own4) ||
            os_net_holds(name, guests->own4, guests->range4, guests->range4_bits));
}

enum ppn_error wg_check_config(const struct wg_device_config *config, struct ppn_failure *failure)
{
    if (!wg_interface_name_valid(config->interface))
        return ppn_fail(
            failure, PPN_ERROR_INVALID,
            "'%s' is not an interface name; use up to %d letters, digits, '-', '_', '.'",
            config->interface, WG_INTERFACE_MAX);
    if (config->mode == WG_MODE_PLAIN && !os_in_lab())
        return ppn_fail(failure, PPN_ERROR_UNAUTHORIZED,
                        "--mesh plain encrypts nothing and is for labs; set PPN_LAB=1 to use it");
    return PPN_OK;
}
