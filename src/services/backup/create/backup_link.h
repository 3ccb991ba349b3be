// SPDX-License-Identifier: ISC
#pragma once

/* The runner's side of one round (backup_source.h). It polls the source until the increment is
 * ready, and keeps polling afterwards so that the source does not drop the increment. */

#include "node/api/rpc.h"
#include "services/backup/destination/backup_source.h"

/* The caller embeds this struct, zeroed, and sets the fields of the first group. */
struct node_backup_link {
    const struct node_flows *flows;
    struct node_backup_sources *sources;
    void *context;
    /* Called from the loop with the first answer that is not "working". It is also called for a
     * failure, before or after that answer. It may close the link. After STALE or NOT_FOUND another
     * round may succeed. */
    void (*on_update)(void *context, const json_t *answer, const struct ppn_failure *failure);

    struct ppn_node_id source;
    struct ppn_request_id vm;
    struct node_backup_question question;
    const char *checksums_path;
    bool open, ready;
    struct ppn_instant last_heard;
    struct node_rpc call;
};

/* Begins a round with a random id. `checksums_path`, the checksum file to compare with, must stay valid. */
enum ppn_error
node_backup_link_open(struct node_backup_link *link, const struct ppn_node_id *source,
                      const struct ppn_request_id *vm, const struct node_backup_question *question,
                      const char *checksums_path, struct ppn_failure *failure) PPN_CHECK;
/* Tells the source, if it can, that its files are no longer needed. It may be called twice. */
void node_backup_link_close(struct node_backup_link *link);
