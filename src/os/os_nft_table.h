// SPDX-License-Identifier: ISC
#pragma once

/* Keeps one nftables table of the family inet in the kernel as its owner wants it. The `nft` tool
 * loads it whole, in one transaction: there is no moment without the table. It is loaded again at
 * once when somebody else touched or removed it (os_nft.h), more slowly when that happens again and
 * again, and after 1 s to 5 min when loading failed. Closing leaves the table in the kernel. */

#include <stdbool.h>
#include <stddef.h>

#include "base/error.h"
#include "os/os_loop.h"

enum { OS_NFT_TEXT_MAX = 1472 * 1024 };

struct os_nft_table;

struct os_nft_table_config {
    const char *name; /* must outlive the table */
    size_t text_max;  /* at most OS_NFT_TEXT_MAX */
    /* Writes the whole table as `nft -f -` takes it; returns its length, below capacity. */
    size_t (*write)(void *context, char *text, size_t capacity);
    /* A loading ended, well or not, or somebody harmed the table: then in the very call that tells
     * of it. Never from inside a call of this header. */
    os_fn *on_change;
    os_fn *on_others; /* rules of others changed; may be NULL */
    void *context;
};

/* Begins to load the table. NO_MEMORY is the only error: what else is wrong is a problem, below. */
enum ppn_error os_nft_table_open(struct os_loop *loop, const struct os_nft_table_config *config,
                                 struct os_nft_table **table,
                                 struct ppn_failure *failure) PPN_CHECK;
/* NULL is allowed. */
void os_nft_table_close(struct os_nft_table *table);

/* What the text is made of may have changed: loads it if it is another one now. */
void os_nft_table_update(struct os_nft_table *table);

/* The table is in the kernel, whole, and nobody else touched it since. While a newer text is being
 * loaded, or could not be, it is the older one. */
bool os_nft_table_stands(const struct os_nft_table *table);

/* Why the newest text could not be loaded, in one line; "" when it was, or it is not known yet. */
const char *os_nft_table_problem(const struct os_nft_table *table);
