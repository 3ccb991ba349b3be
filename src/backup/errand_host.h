// SPDX-License-Identifier: ISC
#pragma once

/* The server side of a remote restic job (errand.h), on the machine with the folder. Fetched files wait
 * in STATE/backup/errands/ID until the client says "end" or falls silent, or the daemon restarts. */

#include "backup/restic.h"

struct node_errand_host;

enum { NODE_ERRANDS_MAX = 64 };

enum node_errand_verb {
    NODE_ERRAND_LIST,
    NODE_ERRAND_DESCRIBE,
    NODE_ERRAND_FETCH,
    NODE_ERRAND_END
};

struct node_errand_request {
    struct ppn_request_id id;
    struct ppn_node_id asker;
    enum node_errand_verb verb;
    const struct restic_place *place;
    char snapshot[RESTIC_ID_TEXT];
};

/* The caller has checked that the asker may read backups, and that the folder is this machine's.
 * The answer has "state": "begun"; "working", with "done_bytes" and "total_bytes"; "ready", with the
 * "answer" of ppn-backup and the names of the offered "files" as keys; or "ended". NULL: see the
 * failure. */
json_t *node_errand_host_answer(struct node_errand_host *host,
                                const struct node_errand_request *request,
                                struct ppn_failure *failure);

/* Both arguments must stay valid. Returns NULL if memory runs out. */
struct node_errand_host *node_errand_host_open(const struct node_flows *flows,
                                               struct node_restics *restics);
/* NULL is allowed. */
void node_errand_host_close(struct node_errand_host *host);
