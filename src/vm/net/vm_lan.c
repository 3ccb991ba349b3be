// SPDX-License-Identifier: ISC
#include "vm/net/vm_lan.h"

#include <net/if.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/os/os_net.h"
#include "vm/net/vm_lan_filter.h"
#include "vm/net/vm_lan_problem.h"
#include "vm/net/vm_lan_vlan.h"
#include "vm/net/vm_lan_watch.h"
#include "vm/net/vm_sysctl.h"
#include "vm/net/vm_tap.h"

enum { NAME_SIZE = OS_INTERFACE_NAME_MAX + 1 };

struct found {
    uint32_t taps[PPN_VMS_MAX], owns[PPN_VMS_MAX];
    uint16_t vlans[PPN_VMS_MAX]; /* of the taps */
    bool any;
};

static void note(struct found *found, const char *name, uint32_t index)
{
    uint32_t slot;
    uint16_t vlan;
    char rest;

    if (vm_lan_tap_parse(name, &slot, &vlan)) {
        if (index < found->taps[slot])
            return; /* its QEMU is ending */
        found->taps[slot] = index;
        found->vlans[slot] = vlan;
    } else if (sscanf(name, VM_LAN_OWN_PREFIX "%u%c", &slot, &rest) == 1 && slot < PPN_VMS_MAX) {
        found->owns[slot] = index;
    } else if (strncmp(name, VM_LAN_VLAN_PREFIX, strlen(VM_LAN_VLAN_PREFIX)) != 0) {
        return;
    }
    found->any = true;
}

/* Lists all interfaces at once. Asking for a missing name would make the kernel search for a
 * module. */
static void find(struct found *found)
{
    struct if_nameindex *all = if_nameindex();
    *found = (struct found){0};
    for (const struct if_nameindex *one = all; one && one->if_index != 0; one++)
        note(found, one->if_name, one->if_index);
    if (all)
        if_freenameindex(all);
}

static enum ppn_error redirect(const char *from, const char *to, struct vm_lan_filter filter,
                               bool from_guest)
{
    struct sock_filter program[VM_LAN_FILTER_LENGTH];
    filter.from_guest = from_guest;
    return os_net_redirect(from, to, program, vm_lan_filter_program(&filter, program));
}

/* The tap is up only while all its packets are redirected, or else this machine would receive them.
 * Without IPv6, the machine sends nothing with the guest's MAC address. */
static enum ppn_error join(const char *tap, const char *own, const char *below,
                           struct vm_lan_filter filter)
{
    enum ppn_error error = os_net_down(tap);
    if (!error)
        error = os_net_put_card(own, below, filter.mac);
    if (error)
        return error;
    vm_sysctl_disable_ipv6(own);
    vm_sysctl_disable_ipv6(tap);
    error = redirect(tap, own, filter, true);
    if (!error)
        error = redirect(own, tap, filter, false);
    if (!error)
        error = os_net_up(own);
    if (!error)
        error = os_net_up(tap);
    if (error)
        (void)os_net_remove(own);
    return error;
}

static void connect_slot(struct vm_lan *lan, uint32_t slot, const uint8_t mac[static 6])
{
    struct vm_lan_joint *joint = &lan->joints[slot];
    struct vm_lan_filter filter = {.mac = mac,
                                   .wifi = lan->wifi,
                                   .vlan = joint->vlan != 0,
                                   .untagged = !joint->passes_tags,
                                   .closed = joint->closed};
    char tap[NAME_SIZE], own[NAME_SIZE], below[NAME_SIZE];
    vm_lan_tap_name(slot, joint->vlan, tap);
    (void)snprintf(own, sizeof(own), VM_LAN_OWN_PREFIX "%u", slot);

    if (joint->vlan == 0)
        memcpy(below, lan->uplink, NAME_SIZE);
    else if (joint->owners.index != 0)
        memcpy(below, joint->owners.name, NAME_SIZE);
    else
        joint->error = vm_lan_vlan_open(lan, joint->cable, joint->vlan, below);

    if (!joint->error)
        joint->error = join(tap, own, below, filter);
    if (!joint->error)
        joint->own = if_nametoindex(own);
}

/* Returns the joint that the tap of this slot needs now, not yet connected. */
static struct vm_lan_joint plan(const struct vm_lan *lan, uint32_t slot, const struct found *found,
                                uint32_t cable)
{
    struct vm_lan_joint joint = {.tap = found->taps[slot],
                                 .cable = cable,
                                 .vlan = found->vlans[slot],
                                 .closed = lan->closed[slot],
                                 .passes_tags = lan->passes_tags[slot]};

    if (cable == 0) {
        joint.obstacle = VM_LAN_NO_UPLINK;
    } else if (lan->forbidden) {
        joint.obstacle = VM_LAN_ROUTER;
    } else if (joint.vlan != 0) {
        joint.owners = vm_lan_vlan_check(cable, joint.vlan);
        joint.obstacle = vm_lan_vlan_obstacle(lan, joint.vlan, &joint.owners);
    }
    return joint;
}

static bool is_same_plan(const struct vm_lan_joint *a, const struct vm_lan_joint *b)
{
    return a->tap == b->tap && a->cable == b->cable && a->closed == b->closed &&
           a->passes_tags == b->passes_tags && a->owners.index == b->owners.index &&
           a->obstacle == b->obstacle;
}

/* Disconnects the slot, unless its joint is still the right one. Returns whether to connect it.
 *
 * A failed joint is not tried again with the same interfaces. Each try changes the network, which
 * would trigger the next try. Without a default route, a joint stays on its cable. */
static bool review_slot(struct vm_lan *lan, uint32_t slot, const struct found *found,
                        bool has_uplink)
{
    struct vm_lan_joint *joint = &lan->joints[slot], wanted = {0};
    char own[NAME_SIZE];

    if (found->taps[slot] != 0)
        wanted = plan(lan, slot, found, has_uplink ? lan->uplink_index : joint->cable);
    if (is_same_plan(joint, &wanted) && joint->own == found->owns[slot])
        return false;

    (void)snprintf(own, sizeof(own), VM_LAN_OWN_PREFIX "%u", slot);
    if (found->owns[slot] != 0)
        (void)os_net_remove(own);
    *joint = wanted.tap != 0 && !has_uplink ? plan(lan, slot, found, 0) : wanted;
    return joint->tap != 0 && joint->obstacle == VM_LAN_NO_OBSTACLE;
}

static bool take_uplink(struct vm_lan *lan)
{
    char name[NAME_SIZE] = "";
    os_net_lan_interface(name);
    enum ppn_link link = os_net_link(name);
    struct os_net_lan host = os_net_lan();
    uint32_t index = link != PPN_LINK_UNKNOWN ? if_nametoindex(name) : 0;
    if (index == 0)
        return false;
    /* While the machine renews its own lease, the guests keep their addresses. */
    if (host.address != 0 || index != lan->uplink_index)
        lan->host = host;
    memcpy(lan->uplink, name, NAME_SIZE);
    lan->uplink_index = index;
    lan->wifi = link == PPN_LINK_WIFI;
    return true;
}

static void report(struct vm_lan *lan)
{
    char problem[sizeof(lan->problem)] = "";

    for (uint32_t slot = 0; slot < PPN_VMS_MAX; slot++)
        vm_lan_problem(lan, slot, problem);
    if (problem[0] && strcmp(problem, lan->problem) != 0)
        ppn_log(PPN_LOG_WARN, "vm-lan", "%s", problem);
    memcpy(lan->problem, problem, sizeof(problem));
}

void vm_lan_mend(struct vm_lan *lan, const struct vm_address guests[PPN_VMS_MAX])
{
    struct found found;
    bool is_due[PPN_VMS_MAX];
    find(&found);
    if (!found.any && !lan->rules)
        return;

    if (lan->guard != NULL)
        lan->forbidden = !lan->guard(lan->guard_context);
    bool has_uplink = take_uplink(lan);
    if (os_net_addresses(&lan->addresses, NULL) != PPN_OK)
        lan->addresses.count = 0;

    for (uint32_t slot = 0; slot < PPN_VMS_MAX; slot++) {
        if (!vm_address_on_lan(&guests[slot]))
            found.taps[slot] = 0;
        is_due[slot] = review_slot(lan, slot, &found, has_uplink);
    }

    /* A VLAN's interface on the previous cable has the name that the new one needs. */
    vm_lan_vlans_sweep(lan);
    for (uint32_t slot = 0; slot < PPN_VMS_MAX; slot++) {
        if (!is_due[slot])
            continue;
        connect_slot(lan, slot, guests[slot].lan_mac);
        if (lan->joints[slot].error)
            vm_lan_vlans_sweep(lan);
    }

    vm_lan_watch(lan, guests);
    report(lan);
}
