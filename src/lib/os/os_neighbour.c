// SPDX-License-Identifier: ISC
#include "lib/os/os_neighbour.h"

#include <net/if.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/model/endpoint.h"
#include "lib/os/os_net_message.h"

enum { MAC_SIZE = 6, ANSWER_MAX = 1024 };

static struct os_net_message about(uint16_t type, const char *interface,
                                   const uint8_t address[static 16])
{
    bool ipv4 = ppn_address_is_ipv4(address);
    struct os_net_message message = os_net_message(type, sizeof(struct ndmsg));
    message.body.neighbour = (struct ndmsg){.ndm_family = ipv4 ? AF_INET : AF_INET6,
                                            .ndm_ifindex = (int)if_nametoindex(interface)};
    os_net_message_add(&message, NDA_DST, ipv4 ? address + 12 : address, ipv4 ? 4 : 16);
    return message;
}

/* The kernel leaves the address out of an entry that is incomplete or has failed. */
static bool mac_in(const uint8_t *bytes, size_t size, uint8_t mac[static MAC_SIZE])
{
    struct nlmsghdr header;
    struct rtattr attribute;
    size_t at = NLMSG_HDRLEN + NLMSG_ALIGN(sizeof(struct ndmsg));
    if (size < at)
        return false;
    memcpy(&header, bytes, sizeof(header));
    for (; header.nlmsg_type == RTM_NEWNEIGH && at + sizeof(attribute) <= size;
         at += RTA_ALIGN(attribute.rta_len)) {
        memcpy(&attribute, bytes + at, sizeof(attribute));
        if (attribute.rta_len < sizeof(attribute) || attribute.rta_len > size - at)
            return false;
        if (attribute.rta_type == NDA_LLADDR && attribute.rta_len == RTA_LENGTH(MAC_SIZE)) {
            memcpy(mac, bytes + at + RTA_LENGTH(0), MAC_SIZE);
            return true;
        }
    }
    return false;
}

bool os_neighbour_mac(const char *interface, const uint8_t address[static 16],
                      uint8_t mac[static 6])
{
    uint8_t answer[ANSWER_MAX];
    struct os_net_message message = about(RTM_GETNEIGH, interface, address);
    message.header.nlmsg_flags = NLM_F_REQUEST;
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
    if (fd < 0)
        return false;
    ssize_t got = send(fd, &message, message.header.nlmsg_len, 0);
    if (got > 0)
        got = recv(fd, answer, sizeof(answer), MSG_DONTWAIT);
    close(fd);
    if (got > 0 && mac_in(answer, (size_t)got, mac))
        return true;
    os_neighbour_verify(interface, address);
    return false;
}

void os_neighbour_verify(const char *interface, const uint8_t address[static 16])
{
    struct os_net_message message = about(RTM_NEWNEIGH, interface, address);
    message.body.neighbour.ndm_flags = NTF_USE;
    (void)os_net_message_send(&message);
}
