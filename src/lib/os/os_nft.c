// SPDX-License-Identifier: ISC
#include "lib/os/os_nft.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netlink.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/assert.h"
#include "lib/os/os_file.h"
#include "lib/os/os_random.h"

enum {
    DATAGRAM_MAX = 32 * 1024,
    READS_A_ROUND = 256,
    BUFFER_BYTES = 1024 * 1024, /* firewalls of many containers change thousands of rules at once */
    TABLE_ATTRIBUTE = NFTA_TABLE_NAME, /* the same in messages of chains, rules and sets */
    TABLE_NAME_MAX = OS_NFT_LINE_MAX - OS_NFT_MARK_MAX - 32
};
_Static_assert((int)NFTA_TABLE_NAME == (int)NFTA_CHAIN_TABLE &&
                   (int)NFTA_TABLE_NAME == (int)NFTA_RULE_TABLE &&
                   (int)NFTA_TABLE_NAME == (int)NFTA_SET_TABLE &&
                   (int)NFTA_TABLE_NAME == (int)NFTA_SET_ELEM_LIST_TABLE,
               "every message names its table at the same offset");

/* The value of an attribute, NULL when it is missing or cut off. */
static const uint8_t *attribute(const uint8_t *bytes, size_t size, uint16_t type, size_t *length)
{
    struct nlattr head;
    for (size_t at = 0; at < size && size - at >= sizeof head;
         at += (size_t)NLA_ALIGN(head.nla_len)) {
        memcpy(&head, bytes + at, sizeof head);
        if (head.nla_len < sizeof head || head.nla_len > size - at)
            return NULL;
        if ((head.nla_type & NLA_TYPE_MASK) == type) {
            *length = head.nla_len - sizeof head;
            return bytes + at + sizeof head;
        }
    }
    return NULL;
}

static bool names(const uint8_t *bytes, size_t size, uint16_t type, const char *text)
{
    size_t length;
    const uint8_t *name = attribute(bytes, size, type, &length);
    return name && length == strlen(text) + 1 && memcmp(name, text, length) == 0;
}

/* The messages of a change come first, its number last. */
static void hear_end(struct os_nft_view *view, uint32_t number)
{
    view->told = number;
    view->others = view->others || !view->marked;
    if (view->touched)
        view->harmed = !view->marked;
    view->touched = view->marked = false;
}

static void hear_one(struct os_nft_view *view, const struct nlmsghdr *header, const uint8_t *body,
                     size_t size, bool answer)
{
    struct nfgenmsg family;
    size_t length;
    uint32_t number;
    if (header->nlmsg_type >> 8 != NFNL_SUBSYS_NFTABLES || size < sizeof family)
        return;
    memcpy(&family, body, sizeof family);
    body += NLMSG_ALIGN(sizeof family);
    size -= NLMSG_ALIGN(sizeof family);
    int type = header->nlmsg_type & 0xff;
    if (type == NFT_MSG_NEWGEN) {
        const uint8_t *value = attribute(body, size, NFTA_GEN_ID, &length);
        if (!value || length != sizeof number)
            return;
        memcpy(&number, value, sizeof number);
        if (answer)
            view->asked = ntohl(number);
        else
            hear_end(view, ntohl(number));
    } else if ((family.nfgen_family == NFPROTO_INET || family.nfgen_family == NFPROTO_NETDEV) &&
               names(body, size, TABLE_ATTRIBUTE, view->table)) {
        view->touched = true;
        view->marked = view->marked || (type == NFT_MSG_NEWCHAIN && view->mark[0] &&
                                        names(body, size, NFTA_CHAIN_NAME, view->mark));
    }
}

void os_nft_hear(struct os_nft_view *view, const uint8_t *bytes, size_t size, bool answer)
{
    struct nlmsghdr header;
    for (size_t at = 0; at < size && size - at >= NLMSG_HDRLEN;
         at += NLMSG_ALIGN(header.nlmsg_len)) {
        memcpy(&header, bytes + at, sizeof header);
        if (header.nlmsg_len < NLMSG_HDRLEN || header.nlmsg_len > size - at)
            return;
        hear_one(view, &header, bytes + at + NLMSG_HDRLEN, header.nlmsg_len - NLMSG_HDRLEN, answer);
    }
}

/* The answer may arrive before the message of the same change, so it is compared a whole period
 * later. The number wraps around. */
void os_nft_doubt(struct os_nft_view *view)
{
    if (view->asked == 0 || view->told == 0 || (int32_t)(view->asked - view->told) <= 0)
        return;
    view->told = view->asked;
    view->harmed = view->others = true;
}

struct os_nft_watch {
    int fd;
    struct os_io io;
    struct os_nft_view view;
    os_fn *on_change;
    void *context;
};

static void drain(struct os_nft_watch *watch)
{
    uint8_t buffer[DATAGRAM_MAX];
    for (int i = 0; i < READS_A_ROUND; i++) {
        struct sockaddr_nl from = {0};
        socklen_t from_size = sizeof from;
        ssize_t got = recvfrom(watch->fd, buffer, sizeof buffer, MSG_DONTWAIT,
                               (struct sockaddr *)&from, &from_size);
        if (got < 0 && errno == ENOBUFS) /* something was lost: it may have been our table */
            watch->view.harmed = watch->view.others = true;
        else if (got <= 0)
            return;
        else if (from.nl_pid == 0) /* the kernel */
            os_nft_hear(&watch->view, buffer, (size_t)got, from.nl_groups == 0);
    }
}

static void on_ready(void *context, unsigned ready)
{
    (void)ready;
    struct os_nft_watch *watch = context;
    drain(watch);
    if (watch->view.harmed || watch->view.others)
        watch->on_change(watch->context);
}

enum ppn_error os_nft_watch_open(struct os_loop *loop, const char *table, os_fn *on_change,
                                 void *context, struct os_nft_watch **out,
                                 struct ppn_failure *failure)
{
    PPN_ASSERT(on_change != NULL && strlen(table) <= TABLE_NAME_MAX);
    struct sockaddr_nl address = {.nl_family = AF_NETLINK};
    int group = NFNLGRP_NFTABLES, bytes = BUFFER_BYTES;
    *out = NULL;
    struct os_nft_watch *watch = calloc(1, sizeof *watch);
    if (!watch)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "no memory to watch the firewall");
    watch->fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_NETFILTER);
    if (watch->fd < 0 || bind(watch->fd, (struct sockaddr *)&address, sizeof address) != 0 ||
        setsockopt(watch->fd, SOL_NETLINK, NETLINK_ADD_MEMBERSHIP, &group, sizeof group) != 0) {
        enum ppn_error error = os_fail(failure, "cannot watch the firewall for changes");
        os_close(&watch->fd);
        free(watch);
        return error;
    }
    /* A failure is harmless: a smaller buffer can only cause an unnecessary reload. */
    (void)setsockopt(watch->fd, SOL_SOCKET, SO_RCVBUFFORCE, &bytes, sizeof bytes);
    watch->view.table = table;
    watch->on_change = on_change;
    watch->context = context;
    os_io_init(&watch->io, loop, watch->fd, on_ready, watch);
    os_io_want(&watch->io, OS_READABLE);
    *out = watch;
    return PPN_OK;
}

void os_nft_watch_close(struct os_nft_watch *watch)
{
    if (!watch)
        return;
    os_io_stop(&watch->io);
    close(watch->fd);
    free(watch);
}

void os_nft_watch_loading(struct os_nft_watch *watch, char line[static OS_NFT_LINE_MAX])
{
    struct os_nft_view *view = &watch->view;
    (void)snprintf(view->mark, sizeof view->mark, "loaded-%016llx",
                   (unsigned long long)os_random_u64());
    (void)snprintf(line, OS_NFT_LINE_MAX, "add chain inet %s %s\n", view->table, view->mark);
}

/* The kernel reports a change before it answers `nft`, so the messages are here already. */
bool os_nft_watch_loaded(struct os_nft_watch *watch)
{
    drain(watch);
    watch->view.mark[0] = 0;
    return !watch->view.harmed;
}

bool os_nft_watch_harmed(const struct os_nft_watch *watch)
{
    return watch->view.harmed;
}

bool os_nft_watch_others(struct os_nft_watch *watch)
{
    bool others = watch->view.others;
    watch->view.others = false;
    return others;
}

void os_nft_watch_check(struct os_nft_watch *watch)
{
    struct {
        struct nlmsghdr header;
        struct nfgenmsg family;
    } question = {.header = {.nlmsg_len = sizeof question,
                             .nlmsg_type = NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_GETGEN,
                             .nlmsg_flags = NLM_F_REQUEST}};
    os_nft_doubt(&watch->view);
    if (watch->view.harmed)
        watch->on_change(watch->context);
    /* If this fails, the next call asks again. */
    (void)!send(watch->fd, &question, sizeof question, 0);
}
