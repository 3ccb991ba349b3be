// SPDX-License-Identifier: ISC
#pragma once

/* Detects when another program changes one nftables table of the family inet. The kernel reports
 * every change of the ruleset, in order. That includes `flush ruleset`, the first command of
 * Debian's nftables.conf. The `nft` tool loads the table, in a child process.
 *
 * To recognise our own changes, each load adds a mark that nobody can guess: an empty chain with a
 * random name. The ids in the kernel's messages cannot do this. The port id belongs to a socket,
 * and any local user may take it first. The process id is the one on the host, which a daemon in a
 * container does not know. */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/os/os_loop.h"

enum { OS_NFT_MARK_MAX = 32, OS_NFT_LINE_MAX = 128 };

/* The state that follows from the kernel's messages. */
struct os_nft_view {
    const char *table;
    char mark[OS_NFT_MARK_MAX]; /* the name of the chain that marks our change; "": none */
    bool touched, marked;       /* the change in progress touched the table; it has our mark */
    bool harmed;                /* somebody else touched the table, and it was not loaded since */
    bool others;                /* rules of somebody else changed */
    uint32_t told;              /* number of the last change that the kernel reported; 0: none */
    uint32_t asked; /* number of the last change in the kernel's last answer; 0: no answer yet */
};

/* Handles one datagram from the kernel. answer: it is the reply to os_nft_watch_check. Pure. */
void os_nft_hear(struct os_nft_view *view, const uint8_t *bytes, size_t size, bool answer);
/* Call it before the kernel is asked again. If the last answer named a change that was never
 * reported, a message was lost, and `harmed` is set. Pure. */
void os_nft_doubt(struct os_nft_view *view);

struct os_nft_watch;

/* The loop calls on_change as soon as another program has changed this table or other rules. The
 * table's name must outlive the watch. */
enum ppn_error os_nft_watch_open(struct os_loop *loop, const char *table, os_fn *on_change,
                                 void *context, struct os_nft_watch **watch,
                                 struct ppn_failure *failure) PPN_CHECK;
void os_nft_watch_close(struct os_nft_watch *watch);

/* Call it before loading the table. The caller must append `line` to the rules. */
void os_nft_watch_loading(struct os_nft_watch *watch, char line[static OS_NFT_LINE_MAX]);
/* Call it when `nft` has ended. False: another program changed the table after the load, or before
 * a load that failed. */
bool os_nft_watch_loaded(struct os_nft_watch *watch);
bool os_nft_watch_harmed(const struct os_nft_watch *watch);
/* Whether others changed rules since the last call. */
bool os_nft_watch_others(struct os_nft_watch *watch);

/* Asks the kernel how often the rules were changed, so that a lost message is found at the next
 * call. One small message; call it each minute or so. */
void os_nft_watch_check(struct os_nft_watch *watch);
