// SPDX-License-Identifier: ISC
#pragma once

/* The source's side of a backup, on the VM's node. The runner polls it, with POST
 * /v1/vms/VM/increment or by a direct call, and each answer says how far the round has progressed.
 *
 *   begin --> [pull the runner's checksums] --> take the increment --> ready to send --> end
 *
 * The increment is sent as a stream through a tunnel, or a socket pair if the runner is this
 * machine.
 *
 * A round ends when it finds damage in the VM's disk. The VM's next round first waits for the
 * repair, and fails with the damaged ranges if any remain. Damage in blocks that the backup does
 * not read does not delay it.
 *
 * Rounds are kept only in memory. A poll for an unknown round gets STALE, and the runner then
 * begins another. */

#include <jansson.h>

#include "node/pool/flows.h"
#include "services/backup/restic/restic_repository.h"
#include "vm/increment/vm_increment.h"

struct node_backup_sources;

enum {
    NODE_BACKUP_TIMEOUT_S = 120, /* how long to wait for a silent runner or source */
    /* one slice of a first backup; then the VM's other rounds get a turn */
    NODE_BACKUP_SLICE_S = 180,
    NODE_BACKUP_ROUNDS_MAX = 64
};

enum node_backup_verb { NODE_BACKUP_BEGIN, NODE_BACKUP_POLL, NODE_BACKUP_END };
enum node_backup_file { NODE_BACKUP_INCREMENT, NODE_BACKUP_PACK, NODE_BACKUP_CHECKSUMS };

struct node_backup_question {
    enum node_backup_verb verb;
    struct ppn_request_id round; /* a random id */
    char repo[RESTIC_REPOSITORY_KEY_TEXT];
    enum vm_increment_kind kind;
    struct ppn_request_id point;
    bool accept_damage;
    uint64_t filled_bytes; /* `filled_bytes` of the runner's partial snapshot */
};

/* Returns NULL if memory runs out. */
json_t *node_backup_question_json(const struct node_backup_question *question);
bool node_backup_question_read(const json_t *object, struct node_backup_question *question);
struct ppn_hash node_backup_file_key(const struct ppn_request_id *round,
                                     enum node_backup_file file);

/* Answers a runner, which the caller has authorized. `checksums_path` is a local runner's checksum
 * file, or NULL. The answer's "state" is "working", "unknown-point" or "ready". A ready answer has
 * "point" and "manifest". If the VM has changed, it has "stream", which is true, or for a local
 * runner a socket that must be duplicated at once. The tunnel uses the increment's file key. If the
 * pack has changed, it has "pack", which is true, or the path for a local runner. Returns NULL on
 * failure; BUSY means that another runner is backing up the VM. */
json_t *node_backup_source_answer(struct node_backup_sources *sources,
                                  const struct ppn_node_id *runner, const struct ppn_request_id *vm,
                                  const struct node_backup_question *question,
                                  const char *checksums_path, struct ppn_failure *failure);

/* `flows` must stay valid. Returns NULL if memory runs out. */
struct node_backup_sources *node_backup_sources_open(const struct node_flows *flows);
/* NULL is allowed. */
void node_backup_sources_close(struct node_backup_sources *sources);
