// SPDX-License-Identifier: ISC
#include "lib/os/os_net_message.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/assert.h"
#include "lib/os/os_file.h"

struct os_net_message os_net_message(uint16_t type, size_t body)
{
    return (struct os_net_message){
        .header = {.nlmsg_len = (uint32_t)NLMSG_LENGTH(body),
                   .nlmsg_type = type,
                   .nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK | NLM_F_CREATE | NLM_F_REPLACE}};
}

/* The attributes follow the body, and each is aligned. */
void os_net_message_add(struct os_net_message *message, uint16_t type, const void *value,
                        size_t size)
{
    size_t used = NLMSG_ALIGN(message->header.nlmsg_len);
    struct rtattr *at = (struct rtattr *)(void *)((uint8_t *)message + used);
    PPN_ASSERT(used + RTA_SPACE(size) <= sizeof(*message));
    at->rta_type = type;
    at->rta_len = (uint16_t)RTA_LENGTH(size);
    if (size > 0)
        memcpy(RTA_DATA(at), value, size);
    message->header.nlmsg_len = (uint32_t)(used + RTA_SPACE(size));
}

size_t os_net_message_open(struct os_net_message *message, uint16_t type)
{
    size_t opened = NLMSG_ALIGN(message->header.nlmsg_len);
    os_net_message_add(message, type | NLA_F_NESTED, NULL, 0);
    return opened;
}

void os_net_message_close(struct os_net_message *message, size_t opened)
{
    struct rtattr *at = (struct rtattr *)(void *)((uint8_t *)message + opened);
    at->rta_len = (uint16_t)(message->header.nlmsg_len - opened);
}

/* The kernel answers before send returns. */
enum ppn_error os_net_message_send(const struct os_net_message *message)
{
    struct {
        struct nlmsghdr header;
        struct nlmsgerr result;
        struct os_net_message request;
    } answer;
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
    if (fd < 0)
        return os_errno(errno);
    int error = 0;
    if (send(fd, message, message->header.nlmsg_len, 0) < 0 ||
        recv(fd, &answer, sizeof(answer), MSG_DONTWAIT) < 0)
        error = errno;
    else if (answer.header.nlmsg_type == NLMSG_ERROR)
        error = -answer.result.error;
    close(fd);
    return error == 0 ? PPN_OK : os_errno(error);
}

struct ppn_slice os_net_attribute(struct ppn_slice all, uint16_t type)
{
    struct rtattr one;

    for (size_t at = 0; at + sizeof(one) <= all.size; at += RTA_ALIGN(one.rta_len)) {
        memcpy(&one, all.data + at, sizeof(one));
        if (one.rta_len < sizeof(one) || one.rta_len > all.size - at)
            break;
        if ((one.rta_type & NLA_TYPE_MASK) == type)
            return ppn_slice(all.data + at + sizeof(one), one.rta_len - sizeof(one));
    }
    return (struct ppn_slice){};
}
