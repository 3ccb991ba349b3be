// SPDX-License-Identifier: ISC
#include "lib/os/os_net_vlan.h"

#include <arpa/inet.h>
#include <linux/if_ether.h>
#include <net/if.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/slice.h"
#include "lib/os/os_net_message.h"

enum { DUMP_PART_MAX = 32768 }; /* the most that the kernel sends at once */

static const char kind[] = "vlan";

enum ppn_error os_net_put_vlan(const char *name, uint32_t parent, uint16_t id)
{
    struct os_net_message message = os_net_message(RTM_NEWLINK, sizeof(struct ifinfomsg));
    message.header.nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK | NLM_F_CREATE | NLM_F_EXCL;
    os_net_message_add(&message, IFLA_IFNAME, name, strlen(name) + 1);
    os_net_message_add(&message, IFLA_LINK, &parent, sizeof(parent));

    size_t info = os_net_message_open(&message, IFLA_LINKINFO);
    os_net_message_add(&message, IFLA_INFO_KIND, kind, sizeof(kind));
    size_t data = os_net_message_open(&message, IFLA_INFO_DATA);
    os_net_message_add(&message, IFLA_VLAN_ID, &id, sizeof(id));
    os_net_message_close(&message, data);
    os_net_message_close(&message, info);
    return os_net_message_send(&message);
}

static bool attribute_is(struct ppn_slice all, uint16_t type, const void *value, size_t size)
{
    return ppn_slice_equal(os_net_attribute(all, type), ppn_slice(value, size));
}

/* `body` is that of an RTM_NEWLINK message. A parent in another namespace may have the same index. */
static void take_if_wanted(struct ppn_slice body, uint32_t parent, uint16_t id,
                           struct os_net_vlan *vlan)
{
    const uint16_t protocol = htons(ETH_P_8021Q);
    struct ifinfomsg link;
    if (body.size < sizeof(link))
        return;

    struct ppn_slice all = ppn_slice(body.data + sizeof(link), body.size - sizeof(link));
    struct ppn_slice info = os_net_attribute(all, IFLA_LINKINFO),
                     data = os_net_attribute(info, IFLA_INFO_DATA);
    if (!attribute_is(all, IFLA_LINK, &parent, sizeof(parent)) ||
        os_net_attribute(all, IFLA_LINK_NETNSID).size > 0 ||
        !attribute_is(info, IFLA_INFO_KIND, kind, sizeof(kind)) ||
        !attribute_is(data, IFLA_VLAN_PROTOCOL, &protocol, sizeof(protocol)) ||
        !attribute_is(data, IFLA_VLAN_ID, &id, sizeof(id)))
        return;

    memcpy(&link, body.data, sizeof(link));
    if (if_indextoname((unsigned)link.ifi_index, vlan->name) == NULL)
        return;
    vlan->index = (uint32_t)link.ifi_index;
    vlan->up = (link.ifi_flags & IFF_UP) != 0;
    vlan->has_master = os_net_attribute(all, IFLA_MASTER).size > 0;
}

static void search_part(struct ppn_slice part, uint32_t parent, uint16_t id,
                        struct os_net_vlan *vlan)
{
    struct nlmsghdr header;

    for (size_t at = 0; at + sizeof(header) <= part.size; at += NLMSG_ALIGN(header.nlmsg_len)) {
        memcpy(&header, part.data + at, sizeof(header));
        if (header.nlmsg_len < sizeof(header) || header.nlmsg_len > part.size - at)
            return;
        if (header.nlmsg_type == RTM_NEWLINK)
            take_if_wanted(
                ppn_slice(part.data + at + sizeof(header), header.nlmsg_len - sizeof(header)),
                parent, id, vlan);
    }
}

/* The kernel queues the next part of a dump while one is read, so this never waits. */
struct os_net_vlan os_net_find_vlan(uint32_t parent, uint16_t id)
{
    uint8_t part[DUMP_PART_MAX];
    struct os_net_vlan vlan = {0};
    struct os_net_message query = os_net_message(RTM_GETLINK, sizeof(struct ifinfomsg));
    query.header.nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP;
    size_t info = os_net_message_open(&query, IFLA_LINKINFO);
    os_net_message_add(&query, IFLA_INFO_KIND, kind, sizeof(kind));
    os_net_message_close(&query, info);

    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
    if (fd < 0)
        return vlan;

    ssize_t size = send(fd, &query, query.header.nlmsg_len, 0);
    while (size > 0 && vlan.index == 0) {
        size = recv(fd, part, sizeof(part), MSG_DONTWAIT);
        if (size > 0)
            search_part(ppn_slice(part, (size_t)size), parent, id, &vlan);
    }
    close(fd);
    return vlan;
}
