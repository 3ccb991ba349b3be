// SPDX-License-Identifier: ISC
#pragma once

/* The runner's side of one round (backup_source.h): it asks the source until the increment is
 * ready, and then goes on asking, so that the source keeps it. */

#include "backup/backup_source.h"
#include "backup/question.h"

/* Its owner embeds it, zeroed, and sets the fields of the first group. */
struct node_backup_link {
    const struct node_flows *flows;
    struct node_backup_sources *sources;
    void *context;
    /* From the loop, and it may close the link. First the answer that is not "working"; a failure may
     * come before or after it. STALE, NOT_FOUND: another round may succeed. */
    void (*news)(void *context, const json_t *answer, const struct ppn_failure *failure);

    struct ppn_node_id source;
    struct ppn_request_id vm;
    struct node_backup_question question;
    const char *sums;
    bool open, ready;
    struct ppn_instant heard;
    struct os_timer timer;
    struct node_question asking;
};

/* It draws the round's id. `sums`: the table for VM_TRACK_DIFFERENCES; it must stay valid. */
enum ppn_error node_backup_link_open(struct node_backup_link *link,
                                     const struct ppn_node_id *source,
                                     const struct ppn_request_id *vm,
                                     const struct node_backup_question *question, const char *sums,
                                     struct ppn_failure *failure) PPN_CHECK;
/* Tells the source, if it can, that its files are not needed. Repeatable. */
void node_backup_link_close(struct node_backup_link *link);
