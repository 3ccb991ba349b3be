// SPDX-License-Identifier: ISC
#pragma once

/* What the parts of verify.h share: verify.c starts the work, verify_task.c runs a verification, and
 * verify_record.c keeps its results. */

#include "lib/base/retry.h"
#include "node/pool/shared_settings.h"
#include "node/tasks/tasks.h"
#include "services/backup/core/backup_verify.h"
#include "services/backup/destination/repository.h"
#include "services/backup/state/flow.h"
#include "services/backup/state/report.h"
#include "services/backup/state/suspicion.h"
#include "services/backup/state/verify_setting.h"

#define NODE_VERIFY_KIND "verify-backups"

/* The maximum number of backups in a record, so that it fits into a setting. */
enum { VERIFY_DAMAGED_MAX = 3000 };

struct node_verifier {
    struct node_backups *backups;
    struct node_report *report;
    struct node_deleter *deleter;
    struct node_shared_watch watch;
    struct os_timer timer;

    struct node_restic *probe; /* finds out whether `repo` is connected */
    struct restic_repository repo;
    bool beginning;                        /* a task is being stored */
    struct ppn_streak refusals;            /* the tasks that could not be created */
    const void *running;                   /* the work of the task whose slice is running */
    char full[RESTIC_REPOSITORY_KEY_TEXT]; /* a destination that urgently needs a prune */

    uint64_t usb_arrivals;
    struct verify_pause {
        char key[RESTIC_REPOSITORY_KEY_TEXT];
        struct ppn_instant until;
    } pauses[NODE_REPOSITORIES_MAX];
};

/* Stops the scheduled work on this destination for an hour. */
void verify_pause(struct node_verifier *verifier, const char *key);

struct backup_verify_facts verify_facts(const struct node_backups *backups,
                                        const struct restic_repository *repo);
/* The `order` of the latest report event that changed the destination's backups. */
uint64_t verify_last_change(const struct node_backups *backups, const char *key);

struct verify_slice {
    enum backup_verify_scope scope;
    uint64_t last_change;             /* verify_last_change when the slice began */
    int64_t unlocated_ms;             /* the suspicion's unlocated_ms when this pass began */
    struct backup_verify_facts facts; /* the facts when the slice began */
    json_t *order;
    const json_t *answer; /* from ppn-backup; NULL after a failure */
    const struct ppn_failure *failure;
};

/* Adds to a `verify` order what is known or suspected about the destination's damage. */
void verify_order_add_damage(const struct node_backups *backups, const char *key, json_t *order);
/* Returns the new record after a slice. */
json_t *verify_record_after(const struct node_backups *backups, const char *key,
                            const struct verify_slice *slice);

extern const struct node_task_kind verify_task_kind;
/* Fills in the request for node_task_begin, except for its id and asker. `repo` must live as long
 * as the request. */
void verify_task_describe(const struct restic_repository *repo, enum backup_verify_scope scope,
                          bool scheduled, struct node_task_request *request);

struct api_request;
struct backup_stronger_key;
/* Begins a task from verify_task_describe that uses this key instead of the pool's, and answers the
 * request. */
void verify_task_begin_repair(const struct node_flows *flows, struct api_request *request,
                              struct node_task_request *task,
                              const struct backup_stronger_key *key);
