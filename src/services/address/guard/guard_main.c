// SPDX-License-Identifier: ISC

/* ppn-lan-guard: closes the office's services on other networks while ppn-node is not running. See
 * services/address/lan_guard.h. */

#include <ifaddrs.h>
#include <net/if.h>
#include <poll.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/log.h"
#include "lib/os/os_child.h"
#include "services/address/lan_guard.h"
#include "vm/net/vm_lan.h"
#include "vm/net/vm_nic_rules.h"
#include "vm/net/vm_published_rules.h"

enum {
    TICK_MS = 1000, /* no event reports the router's answer */
    NFT_TIMEOUT_S = 120,
    NFT_RETRY_S = 10
};

struct guard {
    struct os_loop *loop;
    struct os_timer timer;
    struct lan_guard_input input;
    struct routers core;
    /* The LAN interfaces that the daemon left connected. Those of a later one have other indexes. */
    uint32_t interfaces[PPN_VMS_MAX], interface_count;
    bool closed;
    struct os_child *nft;
    bool ports_given, ports_closed; /* in the last command for nft; in the kernel */
    struct ppn_instant retry_at;
};

static void find_interfaces(struct guard *guard)
{
    struct ifaddrs *all;
    if (getifaddrs(&all) != 0)
        return;

    for (const struct ifaddrs *one = all; one != NULL; one = one->ifa_next) {
        if (one->ifa_addr != NULL && one->ifa_addr->sa_family == AF_PACKET &&
            (one->ifa_flags & IFF_UP) != 0 && guard->interface_count < PPN_VMS_MAX &&
            strncmp(one->ifa_name, VM_LAN_OWN_PREFIX, strlen(VM_LAN_OWN_PREFIX)) == 0)
            guard->interfaces[guard->interface_count++] = if_nametoindex(one->ifa_name);
    }
    freeifaddrs(all);
}

static void set_interfaces(const struct guard *guard)
{
    char name[IF_NAMESIZE];

    for (uint32_t i = 0; i < guard->interface_count; i++) {
        if (if_indextoname(guard->interfaces[i], name) == NULL)
            continue;
        enum ppn_error error = guard->closed ? os_net_down(name) : os_net_up(name);
        if (error != PPN_OK)
            ppn_log(PPN_LOG_WARN, "lan-guard", "interface=%s text=\"%s\"", name,
                    ppn_error_text(error));
    }
}

static void on_nft(void *context, const struct os_child_result *result)
{
    struct guard *guard = context;

    guard->nft = NULL;
    if (os_child_ok(result)) {
        guard->ports_closed = guard->ports_given;
        ppn_log(PPN_LOG_INFO, "lan-guard", "services=%s", guard->ports_closed ? "closed" : "open");
        return;
    }
    guard->retry_at = ppn_after(os_now(guard->loop), ppn_seconds(NFT_RETRY_S));
    ppn_log(PPN_LOG_WARN, "lan-guard", "text=\"the published ports are unchanged: %s\"",
            result->text);
}

static void set_ports(struct guard *guard)
{
    const char *command = guard->closed ? "add rule inet " VM_NIC_TABLE " " VM_AWAY_CHAIN " drop"
                                        : "flush chain inet " VM_NIC_TABLE " " VM_AWAY_CHAIN;
    struct os_child_config config = {.argv = (const char *const[]){"nft", command, NULL},
                                     .timeout = ppn_seconds(NFT_TIMEOUT_S)};
    struct ppn_failure failure = {};

    guard->ports_given = guard->closed;
    if (os_child_spawn(guard->loop, &config, on_nft, guard, &guard->nft, &failure) != PPN_OK)
        ppn_log(PPN_LOG_WARN, "lan-guard", "text=\"%s\"", failure.text);
}

static bool is_replaced(void)
{
    struct stat token;
    return fstat(LAN_GUARD_FD_TOKEN, &token) != 0 || token.st_nlink == 0;
}

static void step(void *context)
{
    struct guard *guard = context;
    const struct os_net_lan lan = os_net_lan();
    struct routers_view view =
        router_probe_read(&guard->input.probe, &lan, guard->core.record.link);

    view.guests = guard->input.guests;
    view.guest_count = guard->input.guest_count;
    (void)routers_step(&guard->core, os_now(guard->loop), &view);
    if (is_replaced()) {
        os_loop_stop(guard->loop);
        return;
    }

    if (guard->closed != ppn_router_closes(guard->core.state)) {
        guard->closed = !guard->closed;
        set_interfaces(guard);
    }
    if (guard->nft == NULL && guard->ports_closed != guard->closed &&
        ppn_due(guard->retry_at, os_now(guard->loop)))
        set_ports(guard);
    os_timer_after(&guard->timer, ppn_ms(TICK_MS));
}

int main(void)
{
    static struct guard guard;
    struct pollfd daemon = {.fd = LAN_GUARD_FD_DAEMON, .events = POLLIN};
    struct ppn_failure failure = {};
    struct os_net_watch *watch = NULL;
    if (!os_read_all(STDIN_FILENO, &guard.input, sizeof(guard.input)) ||
        guard.input.guest_count > PPN_VMS_MAX || sodium_init() < 0)
        return EXIT_FAILURE;

    while (poll(&daemon, 1, -1) < 0)
        continue;

    if (os_loop_open(&guard.loop, &failure) != PPN_OK) {
        ppn_log(PPN_LOG_WARN, "lan-guard", "text=\"%s\"", failure.text);
        return EXIT_FAILURE;
    }
    guard.core.record = guard.input.record;
    find_interfaces(&guard);
    os_timer_init(&guard.timer, guard.loop, step, &guard);
    os_timer_after(&guard.timer, ppn_ms(0));
    if (os_net_watch_open(guard.loop, step, &guard, &watch, &failure) != PPN_OK)
        ppn_log(PPN_LOG_WARN, "lan-guard", "text=\"%s\"", failure.text);
    os_loop_run(guard.loop);

    os_child_kill(guard.nft);
    os_net_watch_close(watch);
    os_timer_stop(&guard.timer);
    os_loop_close(guard.loop);
    return EXIT_SUCCESS;
}
