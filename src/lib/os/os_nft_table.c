// SPDX-License-Identifier: ISC
#include "lib/os/os_nft_table.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/log.h"
#include "lib/base/retry.h"
#include "lib/os/os_child.h"
#include "lib/os/os_nft.h"

enum {
    NFT_TIMEOUT_S = 120,
    CHECK_PERIOD_S = 60, /* for messages of the kernel that got lost */
    RETRY_MIN_MS = 1000,
    RETRY_MAX_MS = 300 * 1000,
    PROBLEM_MAX = 120
};
_Static_assert((int)OS_NFT_TEXT_MAX + (int)OS_NFT_LINE_MAX <= (int)OS_CHILD_STDIN_MAX,
               "nft reads it all from its standard input");

struct os_nft_table {
    struct os_loop *loop;
    struct os_nft_table_config config;
    struct os_nft_watch *watch; /* NULL: changes by other programs are not detected */
    struct os_timer load, check;
    struct os_closure unstarted;
    struct os_child *nft; /* while it loads the table */
    bool again;           /* an update came meanwhile */
    bool stands;
    char *text; /* the last input of nft */
    size_t size;
    struct ppn_instant fails_since; /* PPN_NEVER: the last loading did not fail */
    struct ppn_mends mends;
    char problem[PROBLEM_MAX];
};

static void load_after(struct os_nft_table *table, struct ppn_duration delay)
{
    if (table->nft)
        table->again = true;
    else
        os_timer_after(&table->load, delay);
}

/* The delay equals the time since the first failure. It does not depend on the number of failures,
 * because each update is tried at once, and there are many updates at the start. */
static struct ppn_duration retry_after(struct os_nft_table *table)
{
    struct ppn_instant now = os_now(table->loop);
    table->fails_since = ppn_earlier(table->fails_since, now);
    int64_t ms = ppn_to_ms(ppn_between(table->fails_since, now));
    return ppn_ms(ms < RETRY_MIN_MS ? RETRY_MIN_MS : ms > RETRY_MAX_MS ? RETRY_MAX_MS : ms);
}

/* The kernel may still have the old table. So the next text is loaded even if it equals the one
 * that failed. */
static void failed(struct os_nft_table *table, const char *why)
{
    struct ppn_duration wait = retry_after(table);
    (void)snprintf(table->problem, sizeof table->problem, "%.*s", (int)strcspn(why, "\n"), why);
    ppn_log(PPN_LOG_WARN, "firewall", "table=%s cause=\"%s\" again_s=%lld", table->config.name,
            table->problem, (long long)ppn_to_ms(wait) / 1000);
    table->size = 0;
    load_after(table, wait);
}

static void on_nft(void *context, const struct os_child_result *result)
{
    struct os_nft_table *table = context;
    bool again = table->again;
    table->nft = NULL;
    table->again = false;
    bool whole = !table->watch || os_nft_watch_loaded(table->watch);
    if (!os_child_ok(result)) {
        table->stands = table->stands && whole;
        failed(table, result->err.size > 0 ? (const char *)result->err.data : result->text);
    } else {
        table->stands = whole;
        table->fails_since = PPN_NEVER;
        table->problem[0] = 0;
        if (!whole)
            load_after(table, ppn_mend_after(&table->mends, os_now(table->loop)));
    }
    if (again)
        load_after(table, ppn_ms(0));
    table->config.on_change(table->config.context);
}

static void could_not_start(void *context)
{
    struct os_nft_table *table = context;
    table->config.on_change(table->config.context);
}

static void start_nft(struct os_nft_table *table)
{
    static const char *const argv[] = {"nft", "-f", "-", NULL};
    char *mark = table->text + table->size;
    struct ppn_failure failure = {0};
    *mark = 0;
    if (table->watch)
        os_nft_watch_loading(table->watch, mark);
    struct os_child_config config = {.argv = argv,
                                     .input = ppn_slice(table->text, table->size + strlen(mark)),
                                     .timeout = ppn_seconds(NFT_TIMEOUT_S)};
    if (os_child_spawn(table->loop, &config, on_nft, table, &table->nft, &failure)) {
        table->nft = NULL;
        failed(table, failure.text);
        os_defer(table->loop, &table->unstarted);
    }
}

static void load(void *context)
{
    struct os_nft_table *table = context;
    char *text = malloc(table->config.text_max + OS_NFT_LINE_MAX);
    if (!text) {
        failed(table, "out of memory");
        os_defer(table->loop, &table->unstarted);
        return;
    }
    size_t size = table->config.write(table->config.context, text, table->config.text_max);
    PPN_ASSERT(size > 0 && size < table->config.text_max);
    if (table->stands && size == table->size && memcmp(text, table->text, size) == 0) {
        free(text);
        return;
    }
    char *fitting = realloc(text, size + OS_NFT_LINE_MAX);
    free(table->text);
    table->text = fitting ? fitting : text;
    table->size = size;
    start_nft(table);
}

static void on_touched(void *context)
{
    struct os_nft_table *table = context;
    if (os_nft_watch_harmed(table->watch) && table->stands) {
        table->stands = false;
        ppn_log(PPN_LOG_WARN, "firewall",
                "table=%s text=\"another program removed or changed it; it is loaded again\"",
                table->config.name);
        table->config.on_change(table->config.context);
        if (!table->nft)
            load_after(table, ppn_mend_after(&table->mends, os_now(table->loop)));
    }
    if (os_nft_watch_others(table->watch) && table->config.on_others)
        table->config.on_others(table->config.context);
}

static void on_check(void *context)
{
    struct os_nft_table *table = context;
    os_nft_watch_check(table->watch);
    os_timer_after(&table->check, ppn_seconds(CHECK_PERIOD_S));
}

enum ppn_error os_nft_table_open(struct os_loop *loop, const struct os_nft_table_config *config,
                                 struct os_nft_table **out, struct ppn_failure *failure)
{
    PPN_ASSERT(config->text_max <= OS_NFT_TEXT_MAX && config->write && config->on_change);
    struct ppn_failure why = {0};
    struct os_nft_table *table = calloc(1, sizeof *table);
    if (!table)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    table->loop = loop;
    table->config = *config;
    table->fails_since = PPN_NEVER;
    os_timer_init(&table->load, loop, load, table);
    os_timer_init(&table->check, loop, on_check, table);
    os_closure_init(&table->unstarted, could_not_start, table);
    if (os_nft_watch_open(loop, config->name, on_touched, table, &table->watch, &why))
        ppn_log(PPN_LOG_WARN, "firewall", "table=%s text=\"%s\"", config->name, why.text);
    else
        os_timer_after(&table->check, ppn_seconds(CHECK_PERIOD_S));
    load(table);
    *out = table;
    return PPN_OK;
}

void os_nft_table_close(struct os_nft_table *table)
{
    if (!table)
        return;
    os_timer_stop(&table->load);
    os_timer_stop(&table->check);
    os_defer_cancel(table->loop, &table->unstarted);
    os_nft_watch_close(table->watch);
    os_child_kill(table->nft);
    free(table->text);
    free(table);
}

void os_nft_table_update(struct os_nft_table *table)
{
    load_after(table, ppn_ms(0));
}

bool os_nft_table_stands(const struct os_nft_table *table)
{
    return table->stands;
}

const char *os_nft_table_problem(const struct os_nft_table *table)
{
    return table->problem;
}
