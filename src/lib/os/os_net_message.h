// SPDX-License-Identifier: ISC
#pragma once

/* Changes the machine's network through rtnetlink. A child process would take some milliseconds per
 * change, and a VM's interface is down until all changes are done. For os_net_*.c only. */

#include <linux/fib_rules.h>
#include <linux/if_addr.h>
#include <linux/neighbour.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/base/slice.h"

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
    uint8_t attributes[384];
};

/* Begins a message that creates or replaces an object. body: the size of its member of the
 * union. */
struct os_net_message os_net_message(uint16_t type, size_t body);
void os_net_message_add(struct os_net_message *message, uint16_t type, const void *value,
                        size_t size);
/* Attributes that are added between these two calls are nested in this attribute. */
size_t os_net_message_open(struct os_net_message *message, uint16_t type);
void os_net_message_close(struct os_net_message *message, size_t opened);
/* The change is complete when this returns. */
enum ppn_error os_net_message_send(const struct os_net_message *message);

/* Returns the value of the first attribute of this type, or an empty slice. */
struct ppn_slice os_net_attribute(struct ppn_slice all, uint16_t type);
