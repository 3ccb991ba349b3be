// SPDX-License-Identifier: ISC
#include <net/if.h>
#include <sys/socket.h>

#include "lib/model/endpoint.h"
#include "lib/os/os_net.h"
#include "lib/os/os_net_message.h"

static void add_address(struct os_net_message *message, uint16_t type,
                        const uint8_t address[static 16])
{
    if (ppn_address_is_ipv4(address))
        os_net_message_add(message, type, address + 12, 4);
    else
        os_net_message_add(message, type, address, 16);
}

static uint8_t family(const uint8_t address[static 16])
{
    return ppn_address_is_ipv4(address) ? AF_INET : AF_INET6;
}

static uint8_t all_bits(const uint8_t address[static 16])
{
    return ppn_address_is_ipv4(address) ? 32 : 128;
}

enum ppn_error os_net_put_address(const char *interface, const uint8_t address[static 16])
{
    struct os_net_message message = os_net_message(RTM_NEWADDR, sizeof(struct ifaddrmsg));
    message.body.address = (struct ifaddrmsg){.ifa_family = family(address),
                                              .ifa_prefixlen = all_bits(address),
                                              .ifa_flags = IFA_F_NODAD,
                                              .ifa_index = if_nametoindex(interface)};
    add_address(&message, IFA_LOCAL, address);
    add_address(&message, IFA_ADDRESS, address);
    return os_net_message_send(&message);
}

enum ppn_error os_net_put_route(const char *interface, const uint8_t address[static 16],
                                const uint8_t *source)
{
    struct os_net_message message = os_net_message(RTM_NEWROUTE, sizeof(struct rtmsg));
    uint32_t index = if_nametoindex(interface);
    message.body.route = (struct rtmsg){
        .rtm_family = family(address),
        .rtm_dst_len = all_bits(address),
        .rtm_table = RT_TABLE_MAIN,
        .rtm_protocol = RTPROT_STATIC,
        .rtm_scope = ppn_address_is_ipv4(address) ? RT_SCOPE_LINK : RT_SCOPE_UNIVERSE,
        .rtm_type = RTN_UNICAST};
    add_address(&message, RTA_DST, address);
    if (source)
        add_address(&message, RTA_PREFSRC, source);
    os_net_message_add(&message, RTA_OIF, &index, sizeof(index));
    return os_net_message_send(&message);
}

/* address NULL: the default route. */
static enum ppn_error remove_route(const char *interface, bool ipv4, const uint8_t *address)
{
    struct os_net_message message = os_net_message(RTM_DELROUTE, sizeof(struct rtmsg));
    uint32_t index = if_nametoindex(interface);
    if (index == 0) /* it would match every interface */
        return PPN_ERROR_NOT_FOUND;
    message.header.nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK;
    message.body.route = (struct rtmsg){.rtm_family = ipv4 ? AF_INET : AF_INET6,
                                        .rtm_dst_len = address ? all_bits(address) : 0,
                                        .rtm_table = RT_TABLE_MAIN,
                                        .rtm_scope = RT_SCOPE_NOWHERE};
    if (address)
        add_address(&message, RTA_DST, address);
    os_net_message_add(&message, RTA_OIF, &index, sizeof(index));
    return os_net_message_send(&message);
}

enum ppn_error os_net_remove_route(const char *interface, const uint8_t address[static 16])
{
    return remove_route(interface, ppn_address_is_ipv4(address), address);
}

enum ppn_error os_net_remove_default_route(const char *interface, bool ipv4)
{
    return remove_route(interface, ipv4, NULL);
}

enum ppn_error os_net_put_neighbour(const char *interface, const uint8_t address[static 16],
                                    const uint8_t mac[static 6])
{
    struct os_net_message message = os_net_message(RTM_NEWNEIGH, sizeof(struct ndmsg));
    message.body.neighbour = (struct ndmsg){.ndm_family = family(address),
                                            .ndm_ifindex = (int)if_nametoindex(interface),
                                            .ndm_state = NUD_PERMANENT};
    add_address(&message, NDA_DST, address);
    os_net_message_add(&message, NDA_LLADDR, mac, 6);
    return os_net_message_send(&message);
}

enum ppn_error os_net_set_rule(const struct os_net_rule *rule, bool wanted)
{
    const uint32_t default_route_bits = 0;
    bool ipv4 = ppn_address_is_ipv4(rule->network);
    struct os_net_message message =
        os_net_message(wanted ? RTM_NEWRULE : RTM_DELRULE, sizeof(struct fib_rule_hdr));
    /* The kernel replaces no rule: without NLM_F_EXCL it adds the same one again. */
    message.header.nlmsg_flags =
        NLM_F_REQUEST | NLM_F_ACK | (wanted ? NLM_F_CREATE | NLM_F_EXCL : 0);
    message.body.rule = (struct fib_rule_hdr){.family = ipv4 ? AF_INET : AF_INET6,
                                              .dst_len = rule->prefix_bits,
                                              .table = RT_TABLE_MAIN,
                                              .action = FR_ACT_TO_TBL};
    os_net_message_add(&message, FRA_DST, rule->network + (ipv4 ? 12 : 0), ipv4 ? 4 : 16);
    os_net_message_add(&message, FRA_PRIORITY, &rule->priority, sizeof(rule->priority));
    os_net_message_add(&message, FRA_PROTOCOL, &rule->protocol, sizeof(rule->protocol));
    os_net_message_add(&message, FRA_SUPPRESS_PREFIXLEN, &default_route_bits,
                       sizeof(default_route_bits));
    enum ppn_error error = os_net_message_send(&message);
    return error == (wanted ? PPN_ERROR_EXISTS : PPN_ERROR_NOT_FOUND) ? PPN_OK : error;
}
