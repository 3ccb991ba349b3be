// SPDX-License-Identifier: ISC
#include "node/pool/pool.h"

#include <stdio.h>

#include "lib/base/log.h"

void node_tell_self(const struct node_pool *pool)
{
    pool->news.self(pool->news.context);
}

void node_tell_alarms(const struct node_pool *pool)
{
    pool->news.alarms(pool->news.context);
}

/* The load may be a few seconds older than the store's last write. */
bool node_disk_failed(const struct node_pool *pool)
{
    return pool->load.disk_failed || store_disk_error(pool->store) != PPN_OK;
}

void node_fatal(struct node_pool *pool, const char *event, const char *text)
{
    ppn_log(PPN_LOG_ERROR, event, "text=\"%s\"", text);
    pool->exit_code = 1;
    os_loop_stop(pool->loop);
}

void node_fatal_unwritten(struct node_pool *pool, const char *event, const char *what)
{
    char text[PPN_FAILURE_TEXT_MAX];
    (void)snprintf(text, sizeof(text), "cannot write %s: %s", what,
                   store_disk_error(pool->store) != PPN_OK
                       ? NODE_DISK_PROBLEM
                       : "free up space in the state directory, then start again");
    node_fatal(pool, event, text);
}
