// SPDX-License-Identifier: ISC
#pragma once

/* Changes of the machine's network through rtnetlink: a tool in a child would take some milliseconds
 * for each, and an interface of a VM is off until all are done. For os_net_*.c alone. */

#include <linux/fib_rules.h>
#include <linux/if_addr.h>
#include <linux/neighbour.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <stddef.h>
#include <stdint.h>

#include "base/error.h"

struct os_net_message {
    struct nlmsghdr header;
    union {
        struct ifaddrmsg address;
        struct rtmsg route;
        struct fib_rule_hdr rule;
        struct ndmsg neighbour;
        struct ifinfomsg link;
        struct tcmsg traffic;
    } body;
    uint8_t attributes[256];
};

/* One that makes or replaces; body: the size of its part of the union. */
struct os_net_message os_net_message(uint16_t type, size_t body);
void os_net_message_add(struct os_net_message *message, uint16_t type, const void *value,
                        size_t size);
/* What is added between the two calls is inside of this attribute. */
size_t os_net_message_open(struct os_net_message *message, uint16_t type);
void os_net_message_close(struct os_net_message *message, size_t opened);
/* It is done when this returns. */
enum ppn_error os_net_message_send(const struct os_net_message *message);
