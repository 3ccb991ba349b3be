// SPDX-License-Identifier: ISC
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netlink.h>
#include <sched.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/os/os_child.h"
#include "lib/os/os_nft.h"
#include "lib/os/os_nft_table.h"
#include "os_test.h"

static size_t add_attribute(uint8_t *at, uint16_t type, const void *value, size_t size)
{
    struct nlattr attribute = {.nla_len = (uint16_t)(sizeof attribute + size), .nla_type = type};
    memcpy(at, &attribute, sizeof attribute);
    memcpy(at + sizeof attribute, value, size);
    return (size_t)NLA_ALIGN(attribute.nla_len);
}

/* One message as the kernel writes it: a change of a table or of a chain in it by the socket
 * `port`, or the number of a change, its last message (table NULL). */
static size_t message(uint8_t *at, int type, uint32_t port, const char *table, const char *chain,
                      uint32_t number)
{
    struct nlmsghdr header = {.nlmsg_type = (uint16_t)(NFNL_SUBSYS_NFTABLES << 8 | type),
                              .nlmsg_pid = port};
    struct nfgenmsg family = {.nfgen_family = NFPROTO_INET};
    uint8_t value[4] = {(uint8_t)(number >> 24), (uint8_t)(number >> 16), (uint8_t)(number >> 8),
                        (uint8_t)number};
    size_t all = NLMSG_HDRLEN + sizeof family;
    memcpy(at + NLMSG_HDRLEN, &family, sizeof family);
    if (!table)
        all += add_attribute(at + all, NFTA_GEN_ID, value, sizeof value);
    else
        all += add_attribute(at + all, NFTA_TABLE_NAME, table, strlen(table) + 1);
    if (chain)
        all += add_attribute(at + all, NFTA_CHAIN_NAME, chain, strlen(chain) + 1);
    header.nlmsg_len = (uint32_t)all;
    memcpy(at, &header, sizeof header);
    return all;
}

static void hear(struct os_nft_view *view, int type, uint32_t port, const char *table,
                 const char *chain, uint32_t number, bool answer)
{
    uint8_t bytes[256] = {0};
    size_t size = message(bytes, type, port, table, chain, number);
    for (size_t cut = 0; cut < size; cut++) {
        struct os_nft_view before = *view;
        uint8_t part[256];
        memcpy(part, bytes, cut);
        os_nft_hear(&before, part, cut, answer);
        cr_assert_eq(memcmp(&before, view, sizeof before), 0, "cut at %zu", cut);
    }
    os_nft_hear(view, bytes, size, answer);
}

/* One line a change: who made it shows the mark alone, whatever port its socket had. */
Test(nft, who_touched_the_table_last)
{
    static const struct {
        int type;
        uint32_t port;
        const char *table, *chain;
        bool harmed, others;
    } lines[] = {
        {NFT_MSG_NEWCHAIN, 7, "ours", "mark", false, false},
        {NFT_MSG_NEWCHAIN, 0xffff8123, "ours", "mark", false, false}, /* 7 was taken */
        {NFT_MSG_DELTABLE, 8, "oursnot", NULL, false, true},
        {NFT_MSG_NEWCHAIN, 8, "oursnot", "mark", false, true},
        {NFT_MSG_DELTABLE, 7, "ours", NULL, true, true},
        {NFT_MSG_NEWTABLE, 8, "other", NULL, true, true},
        {NFT_MSG_NEWCHAIN, 9, "ours", "mark", false, false},
        {NFT_MSG_DELCHAIN, 9, "ours", "mark", true, true},
        {NFT_MSG_NEWCHAIN, 9, "ours", "mark", false, false},
        {NFT_MSG_NEWCHAIN, 9, "ours", "mar", true, true},
    };
    struct os_nft_view view = {.table = "ours", .mark = "mark"};
    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        uint32_t port = lines[i].port;
        view.others = false;
        hear(&view, NFT_MSG_NEWTABLE, port, lines[i].table, NULL, 0, false);
        hear(&view, lines[i].type, port, lines[i].table, lines[i].chain, 0, false);
        hear(&view, NFT_MSG_NEWRULE, port, lines[i].table, NULL, 0, false);
        hear(&view, NFT_MSG_NEWGEN, port, NULL, NULL, 40 + (uint32_t)i, false);
        cr_expect_eq(view.harmed, lines[i].harmed, "line %zu", i);
        cr_expect_eq(view.others, lines[i].others, "line %zu", i);
    }
    view = (struct os_nft_view){.table = "ours"};
    hear(&view, NFT_MSG_NEWCHAIN, 0, "ours", "", 0, false);
    hear(&view, NFT_MSG_NEWGEN, 0, NULL, NULL, 50, false);
    cr_expect(view.harmed, "nobody loads, so nobody is us");
}

Test(nft, a_message_that_never_came_is_found)
{
    static const struct {
        uint32_t told, asked;
        bool harmed;
    } cases[] = {{5, 5, false},          {6, 5, false}, {5, 6, true}, {UINT32_MAX, 1, true},
                 {1, UINT32_MAX, false}, {0, 5, false}, {5, 0, false}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct os_nft_view view = {.table = "ours"};
        if (cases[i].told)
            hear(&view, NFT_MSG_NEWGEN, 3, NULL, NULL, cases[i].told, false);
        if (cases[i].asked)
            hear(&view, NFT_MSG_NEWGEN, 3, NULL, NULL, cases[i].asked, true);
        cr_expect_not(view.harmed);
        os_nft_doubt(&view);
        cr_expect_eq(view.harmed, cases[i].harmed, "case %zu", i);
        view.harmed = false;
        os_nft_doubt(&view);
        cr_expect_not(view.harmed, "found once");
    }
}

static void on_change(void *context)
{
    *(bool *)context = true;
}

static void on_nft(void *context, const struct os_child_result *result)
{
    cr_assert(os_child_ok(result), "%s", (const char *)result->err.data);
    *(bool *)context = true;
}

static void nft(struct rig *rig, struct os_nft_watch *own, const char *rules)
{
    static const char *const argv[] = {"nft", "-f", "-", NULL};
    char text[512], line[OS_NFT_LINE_MAX] = "";
    if (own)
        os_nft_watch_loading(own, line);
    int size = snprintf(text, sizeof text, "%s%s", rules, line);
    struct os_child_config config = {.argv = argv, .input = ppn_slice(text, (size_t)size)};
    struct ppn_failure failure;
    struct os_child *child;
    bool done = false;
    cr_assert_eq(os_child_spawn(rig->loop, &config, on_nft, &done, &child, &failure), PPN_OK);
    rig_until(rig, &done);
}

Test(nft, the_kernel_tells_of_a_flush)
{
    static const char load[] = "table inet ours {\n}\ndelete table inet ours\n"
                               "table inet ours {\n chain a {\n }\n}\n";
    struct rig rig;
    struct os_nft_watch *watch;
    struct ppn_failure failure;
    bool changed = false;
    if (!os_process_is_root() || unshare(CLONE_NEWNET) != 0)
        cr_skip_test("needs root for a network namespace");
    rig_open(&rig);
    cr_assert_eq(os_nft_watch_open(rig.loop, "ours", on_change, &changed, &watch, &failure), PPN_OK,
                 "%s", failure.text);
    for (int i = 0; i < 2; i++) {
        nft(&rig, watch, load);
        cr_assert(os_nft_watch_loaded(watch), "our own change is none");
    }
    cr_assert_not(changed);
    nft(&rig, NULL, "table ip other {\n}\n");
    rig_until(&rig, &changed);
    cr_assert(os_nft_watch_others(watch) && !os_nft_watch_harmed(watch));
    changed = false;
    nft(&rig, NULL, "flush ruleset\n");
    rig_until(&rig, &changed);
    cr_assert(os_nft_watch_harmed(watch));
    nft(&rig, watch, load);
    cr_assert(os_nft_watch_loaded(watch));
    for (int i = 0; i < 3; i++) {
        os_nft_watch_check(watch);
        rig_poll(&rig);
    }
    cr_assert_not(os_nft_watch_harmed(watch), "the kernel counts as it tells");
    os_nft_watch_close(watch);
    rig_close(&rig);
}

struct kept {
    struct os_nft_table *table;
    const char *chain;
    uint32_t written, changes;
    bool stands, harmed;
};

static size_t write_table(void *context, char *text, size_t capacity)
{
    struct kept *kept = context;
    kept->written++;
    return (size_t)snprintf(text, capacity,
                            "table inet kept {\n}\ndelete table inet kept\n"
                            "table inet kept {\n chain %s {\n }\n}\n",
                            kept->chain);
}

static void on_kept(void *context)
{
    struct kept *kept = context;
    kept->changes++;
    kept->stands = os_nft_table_stands(kept->table);
    kept->harmed = kept->harmed || !kept->stands;
}

Test(nft, a_table_is_kept)
{
    struct rig rig;
    struct ppn_failure failure;
    struct kept kept = {.chain = "one"};
    if (!os_process_is_root() || unshare(CLONE_NEWNET) != 0)
        cr_skip_test("needs root for a network namespace");
    rig_open(&rig);
    struct os_nft_table_config config = {.name = "kept",
                                         .text_max = 512,
                                         .write = write_table,
                                         .on_change = on_kept,
                                         .context = &kept};
    cr_assert_eq(os_nft_table_open(rig.loop, &config, &kept.table, &failure), PPN_OK);
    rig_until(&rig, &kept.stands);
    kept.stands = false;
    nft(&rig, NULL, "flush ruleset\n");
    rig_until(&rig, &kept.stands);
    cr_assert(kept.harmed, "its owner hears of the damage");
    nft(&rig, NULL, "list chain inet kept one\n");
    uint32_t written = kept.written, changes = kept.changes;
    os_nft_table_update(kept.table);
    while (kept.written == written)
        rig_poll(&rig);
    rig_poll(&rig);
    cr_assert_eq(kept.changes, changes, "the same text is not loaded again");
    kept.chain = "one two"; /* no valid name */
    for (int i = 0; i < 6; i++) {
        kept.stands = false;
        os_nft_table_update(kept.table);
        rig_until(&rig, &kept.stands);
    }
    cr_assert(strstr(os_nft_table_problem(kept.table), "rror"), "%s",
              os_nft_table_problem(kept.table));
    kept.chain = "one"; /* it tries again soon, also after many failures in a short time */
    kept.stands = false;
    rig_until(&rig, &kept.stands);
    cr_assert_str_empty(os_nft_table_problem(kept.table));
    os_nft_table_close(kept.table);
    nft(&rig, NULL, "list chain inet kept one\n");
    rig_close(&rig);
}
