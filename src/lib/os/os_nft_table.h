// SPDX-License-Identifier: ISC
#pragma once

/* Keeps one nftables table of the family inet loaded in the kernel. The `nft` tool replaces the
 * whole table in one transaction, so the table is never missing. If another program changes or
 * removes it (os_nft.h), it is loaded again at once, or with a delay if that happens often. A
 * failed load is tried again after 1 s to 5 min. Closing leaves the table in the kernel. */

#include <stdbool.h>
#include <stddef.h>

#include "lib/base/error.h"
#include "lib/os/os_loop.h"

enum { OS_NFT_TEXT_MAX = 2288 * 1024 };

struct os_nft_table;

struct os_nft_table_config {
    const char *name; /* must outlive the table */
    size_t text_max;  /* at most OS_NFT_TEXT_MAX */
    /* Writes the whole table as `nft -f -` takes it; returns its length, below capacity. */
    size_t (*write)(void *context, char *text, size_t capacity);
    /* Called when a load has succeeded or failed, and immediately when a change by another program
     * is detected. Never called from inside a function of this header. */
    os_fn *on_change;
    os_fn *on_others; /* rules of others changed; may be NULL */
    void *context;
};

/* Begins to load the table. NO_MEMORY is the only error; os_nft_table_problem reports all other
 * failures. */
enum ppn_error os_nft_table_open(struct os_loop *loop, const struct os_nft_table_config *config,
                                 struct os_nft_table **table,
                                 struct ppn_failure *failure) PPN_CHECK;
/* NULL is allowed. */
void os_nft_table_close(struct os_nft_table *table);

/* Schedules a call of `write`. The table is loaded if its text has changed. */
void os_nft_table_update(struct os_nft_table *table);

/* Whether the whole table is in the kernel and no other program has changed it. It may be the older
 * version, while a newer one is loading or has failed to load. */
bool os_nft_table_stands(const struct os_nft_table *table);

/* Why the newest text could not be loaded, in one line; "" when it was, or it is not known yet. */
const char *os_nft_table_problem(const struct os_nft_table *table);
