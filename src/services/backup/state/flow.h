// SPDX-License-Identifier: ISC
#pragma once

/* The state of the backup service, which its files share. */

#include <sys/queue.h>

#include "node/pool/flows.h"

struct node_backup_outcome;
struct node_task;

struct node_backups {
    const struct node_flows *flows;
    struct node_shared *shared;
    struct node_restics *restics;
    struct node_secrets *secrets;
    struct node_phrase *phrase;
    struct node_escrow *escrow;
    struct node_loss_watch *loss_watch;
    struct node_protection *protection;
    struct node_backup_sources *sources;
    struct node_remote_job_host *remote_jobs;
    struct node_verifier *verifier; /* opened by the schedule, whose report it shares */
    /* this machine's unresolved reports, by key; NULL without a verifier */
    struct json_t *suspicions;
    struct node_usb *usb;
    LIST_HEAD(, node_repository_change) changes;
    struct restic_repository *temporary; /* see node_repository_add_temporary; may be NULL */
    LIST_HEAD(, node_backup_pin) pins;
    struct node_restore_cache *restore_cache;
    struct node_backup *first; /* the running backup, followed by the waiting ones */
    void (*ended)(void *context, const struct node_backup_outcome *outcome);
    void *ended_context;
    /* Set by the schedule. loss.c calls it when this machine has tried to list a destination. */
    void (*listed)(void *context, const char *location, const struct json_t *answer,
                   const struct ppn_failure *failure);
    void *listed_context;
    /* Set by services/backup/settings/collect.h. Returns a new settings record for a backup task, or NULL. */
    struct json_t *(*settings_record)(struct node_backups *backups, struct node_task *task);
    bool settings_omitted; /* `settings_record` returned NULL the last time */
};
