// SPDX-License-Identifier: ISC
#include <arpa/inet.h>
#include <linux/filter.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <linux/pkt_cls.h>
#include <linux/pkt_sched.h>
#include <linux/tc_act/tc_mirred.h>
#include <linux/tc_act/tc_skbedit.h>
#include <net/if.h>
#include <string.h>
#include <sys/socket.h>

#include "lib/os/os_net.h"
#include "lib/os/os_net_message.h"

static void add_text(struct os_net_message *message, uint16_t type, const char *text)
{
    os_net_message_add(message, type, text, strlen(text) + 1);
}

enum ppn_error os_net_put_card(const char *name, const char *below, const uint8_t mac[static 6])
{
    struct os_net_message message = os_net_message(RTM_NEWLINK, sizeof(struct ifinfomsg));
    uint32_t index = if_nametoindex(below), mode = MACVLAN_MODE_BRIDGE;
    add_text(&message, IFLA_IFNAME, name);
    os_net_message_add(&message, IFLA_LINK, &index, sizeof(index));
    os_net_message_add(&message, IFLA_ADDRESS, mac, 6);
    size_t info = os_net_message_open(&message, IFLA_LINKINFO);
    add_text(&message, IFLA_INFO_KIND, "macvlan");
    size_t data = os_net_message_open(&message, IFLA_INFO_DATA);
    os_net_message_add(&message, IFLA_MACVLAN_MODE, &mode, sizeof(mode));
    os_net_message_close(&message, data);
    os_net_message_close(&message, info);
    return os_net_message_send(&message);
}

enum ppn_error os_net_remove(const char *name)
{
    struct os_net_message message = os_net_message(RTM_DELLINK, sizeof(struct ifinfomsg));
    message.header.nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK;
    message.body.link.ifi_index = (int)if_nametoindex(name);
    return os_net_message_send(&message);
}

static enum ppn_error set_flags(const char *name, unsigned flags)
{
    struct os_net_message message = os_net_message(RTM_NEWLINK, sizeof(struct ifinfomsg));
    message.header.nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK;
    message.body.link = (struct ifinfomsg){.ifi_index = (int)if_nametoindex(name),
                                           .ifi_flags = flags,
                                           .ifi_change = IFF_UP | IFF_ALLMULTI};
    return os_net_message_send(&message);
}

enum ppn_error os_net_up(const char *name)
{
    return set_flags(name, IFF_UP | IFF_ALLMULTI);
}

enum ppn_error os_net_down(const char *name)
{
    return set_flags(name, 0);
}

static enum ppn_error add_program(struct tcmsg traffic, const struct sock_filter *program,
                                  uint16_t length)
{
    struct os_net_message filter = os_net_message(RTM_NEWTFILTER, sizeof(traffic));
    uint32_t flags = TCA_BPF_FLAG_ACT_DIRECT;
    traffic.tcm_info = TC_H_MAKE(1U << 16, htons(ETH_P_ALL));
    filter.body.traffic = traffic;
    add_text(&filter, TCA_KIND, "bpf");
    size_t options = os_net_message_open(&filter, TCA_OPTIONS);
    os_net_message_add(&filter, TCA_BPF_OPS_LEN, &length, sizeof(length));
    os_net_message_add(&filter, TCA_BPF_OPS, program, length * sizeof(*program));
    os_net_message_add(&filter, TCA_BPF_FLAGS, &flags, sizeof(flags));
    os_net_message_close(&filter, options);
    return os_net_message_send(&filter);
}

/* Gives the interface an empty ingress qdisc. `filters` gets the header for its filters. */
static enum ppn_error reset_ingress(const char *name, struct tcmsg *filters)
{
    struct tcmsg traffic = {.tcm_ifindex = (int)if_nametoindex(name),
                            .tcm_handle = TC_H_MAKE(TC_H_INGRESS, 0),
                            .tcm_parent = TC_H_INGRESS};
    *filters = (struct tcmsg){.tcm_ifindex = traffic.tcm_ifindex, .tcm_parent = traffic.tcm_handle};

    struct os_net_message old = os_net_message(RTM_DELQDISC, sizeof(traffic));
    old.header.nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK;
    old.body.traffic = traffic;
    (void)os_net_message_send(&old); /* there may be none */

    struct os_net_message queue = os_net_message(RTM_NEWQDISC, sizeof(traffic));
    queue.body.traffic = traffic;
    add_text(&queue, TCA_KIND, "ingress");
    return os_net_message_send(&queue);
}

struct action_option {
    uint16_t type;
    const void *value;
    size_t size;
};

/* Adds a filter that applies an action to every packet, after the program if there is one. */
static enum ppn_error add_action(struct tcmsg traffic, const char *kind,
                                 const struct action_option *list, size_t count)
{
    struct os_net_message filter = os_net_message(RTM_NEWTFILTER, sizeof(traffic));
    struct tc_u32_sel all = {.flags = TC_U32_TERMINAL};
    traffic.tcm_info = TC_H_MAKE(2U << 16, htons(ETH_P_ALL));
    filter.body.traffic = traffic;
    add_text(&filter, TCA_KIND, "u32");

    size_t options = os_net_message_open(&filter, TCA_OPTIONS);
    os_net_message_add(&filter, TCA_U32_SEL, &all, sizeof(all));
    size_t actions = os_net_message_open(&filter, TCA_U32_ACT);
    size_t first = os_net_message_open(&filter, 1);
    add_text(&filter, TCA_ACT_KIND, kind);
    size_t what = os_net_message_open(&filter, TCA_ACT_OPTIONS);
    for (size_t i = 0; i < count; i++)
        os_net_message_add(&filter, list[i].type, list[i].value, list[i].size);
    os_net_message_close(&filter, what);
    os_net_message_close(&filter, first);
    os_net_message_close(&filter, actions);
    os_net_message_close(&filter, options);
    return os_net_message_send(&filter);
}

enum ppn_error os_net_redirect(const char *from, const char *to, const struct sock_filter *program,
                               uint16_t length)
{
    struct tc_mirred action = {
        .action = TC_ACT_STOLEN, .eaction = TCA_EGRESS_REDIR, .ifindex = if_nametoindex(to)};
    const struct action_option option = {TCA_MIRRED_PARMS, &action, sizeof(action)};
    struct tcmsg filters;

    enum ppn_error error = reset_ingress(from, &filters);
    if (!error && length > 0)
        error = add_program(filters, program, length);
    return error ? error : add_action(filters, "mirred", &option, 1);
}

/* ARP, IPv4 and IPv6 discard a packet of the type "other host" first of all. A macvlan goes by the
 * destination address instead. Dropping is not possible, because macvlans come after this hook. */
enum ppn_error os_net_ignore_input(const char *name)
{
    const struct tc_skbedit action = {.action = TC_ACT_OK};
    const uint16_t type = PACKET_OTHERHOST;
    const struct action_option options[] = {{TCA_SKBEDIT_PARMS, &action, sizeof(action)},
                                            {TCA_SKBEDIT_PTYPE, &type, sizeof(type)}};
    struct tcmsg filters;

    enum ppn_error error = reset_ingress(name, &filters);
    return error ? error : add_action(filters, "skbedit", options, 2);
}
