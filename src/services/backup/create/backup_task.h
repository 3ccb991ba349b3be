// SPDX-License-Identifier: ISC
#pragma once

/* The state of one backup task, and how it ends. backup.h describes the steps. */

#include "node/tasks/tasks.h"
#include "node/vms/directory.h"
#include "services/backup/create/backup_link.h"
#include "services/backup/destination/restic.h"

enum { POLL_MS = 250, FILE_PATH = NODE_PATH_MAX + 64 };

enum node_backup_step { WAIT, FIND_PARENT, CHECKSUMS, TAKE, FETCH, STORE, CHECK, STEPS };

struct node_backup {
    struct node_backup *next;
    struct node_backups *backups;
    struct node_task *task;
    struct restic_repository repo;
    /* the parent is complete or partial; its id is "" if there is no parent */
    struct restic_snapshot parent, made;
    char key[RESTIC_REPOSITORY_KEY_TEXT];
    bool sweep;
    bool replaces; /* this task's first backup depends on lost data, and is being replaced */
    enum vm_increment_kind kind;
    uint32_t rounds;
    uint64_t new_bytes;
    uint64_t furthest_bytes; /* the largest offset that a partial parent has reached */
    struct node_backup_link link;
    struct node_vm listed; /* the VM's list entry when the round began */
    json_t *taken;         /* the source's answer */
    char pack_path[FILE_PATH], checksums_path[FILE_PATH];
    struct node_restic *job;
    struct node_pull *pull;
    struct node_tunnel *tunnel;
    int stream;              /* the socket of the source's stream, or 0 */
    struct ppn_failure lost; /* why the source abandoned the stream */
    /* the server's refusal of the keys, kept while newer keys may still arrive */
    struct ppn_failure refusal;
    /* The first and the latest progress report, for estimating the time left. */
    struct ppn_instant began;
    uint64_t began_bytes, done_bytes, total_bytes;
};

/* The location of the task's destination. */
const char *node_backup_location(const struct node_task *task);

/* Both end the task, which frees the backup. */
void node_backup_succeed(struct node_backup *backup);
void node_backup_fail(void *work, const struct ppn_failure *cause);
