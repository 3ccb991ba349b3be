// SPDX-License-Identifier: ISC
#pragma once

/* Runs restic jobs, on a node that may run restic for the repository (repository.h). Each job is
 * one run of ppn-backup (src/services/backup/restic), which drops root privileges and runs restic. The JSON
 * request for a job is called its *order*. Jobs wait in separate queues, which limits restic's
 * memory use and keeps a long read from delaying a backup. At any time, a node runs at most one job
 * that writes, two restores, one check, the start of one restore test, and two light jobs such as
 * lists. List, describe, fetch, check and serve also work on another machine's folder
 * (remote_job.h).
 *
 *   failure       means
 *   UNREACHABLE   the repository is not mounted, switched off, or missing; or this machine is locked
 *   UNAUTHORIZED  the password or the keys are refused
 *   REFUSED       the server refuses for another reason, such as a cap on downloads
 *   READ_ONLY     the folder is read-only, or the S3 key may not delete
 *   BUSY          another restic held its lock for too long; stale locks are removed
 *   CONFLICT      a prune ran during the backup, which may be repeated at once
 *   NO_SPACE      the repository or this machine's disk is full, or a quota is reached
 *   CORRUPT       the backup or the repository is damaged
 *   UNSUPPORTED   restic is not installed
 *   VERSION       a newer PPN made the backup
 *
 * Damage that a job finds makes the destination suspect (suspicion.h), even if the job is
 * cancelled.
 *
 * Each function copies its arguments, and returns NULL if memory runs out. Otherwise `done` is
 * called once, from the loop, after the job has been freed. */

#include "lib/os/os_space.h"
#include "node/pool/flows.h"
#include "services/backup/restic/restic_snapshot.h"
#include "vm/json/vm_manifest.h"

struct node_restic;
struct node_restics;

/* What a job found; valid during the call. */
struct node_restic_result {
    const json_t *answer; /* from ppn-backup */
    /* for a list: the snapshots of all pools, oldest first */
    const struct restic_snapshot *snapshots;
    size_t count;
    /* For describe and fetch: the complete config with group and ports, but no sizes or hashes. */
    const struct vm_manifest *manifest;
};

struct node_restic_request {
    const struct restic_repository *repo;
    void *context;
    /* One of `result` and `failure` is NULL. */
    void (*done)(void *context, const struct node_restic_result *result,
                 const struct ppn_failure *failure);
    void (*progress)(void *context, uint64_t done_bytes, uint64_t total_bytes); /* may be NULL */
    int stream; /* if above 0, the socket of an order that has a stream; the job takes a duplicate */
};

struct node_restic *node_restic_list(struct node_restics *restics,
                                     const struct node_restic_request *request);
/* Runs `restic ARGUMENTS...` (ended by NULL): {"forget", ID, ID, NULL}, {"prune", NULL}. It fails with
 * BUSY if the destination is suspect when its turn comes. */
struct node_restic *node_restic_run(struct node_restics *restics,
                                    const struct node_restic_request *request,
                                    const char *const *arguments);
/* Writes disk.qcow2, which needs no other file, and the firmware state files into `directory`,
 * which must exist and be accessible only to root. On success they are durable and match their
 * checksums. After a failure the caller deletes them, or repeats the job, which resumes. */
struct node_restic *node_restic_fetch(struct node_restics *restics,
                                      const struct node_restic_request *request,
                                      const char *snapshot, const char *directory,
                                      struct os_space_use use);
/* The same, but it skips what is damaged, and describes that in "damage" of the answer. */
struct node_restic *node_restic_salvage(struct node_restics *restics,
                                        const struct node_restic_request *request,
                                        const char *snapshot, const char *directory,
                                        struct os_space_use use);
/* Like a fetch, but disk.qcow2 stays empty, to be an overlay on the served disk. The answer has
 * "verified_bytes". */
struct node_restic *node_restic_fetch_overlay(struct node_restics *restics,
                                              const struct node_restic_request *request,
                                              const char *snapshot, const char *directory);
/* Verifies every piece and stores none. It resumes after `done_bytes` of an earlier job's progress. */
struct node_restic *node_restic_check(struct node_restics *restics,
                                      const struct node_restic_request *request,
                                      const char *snapshot, uint64_t done_bytes);
/* Reads only the manifest of a snapshot, into result->manifest. It does not wait for its turn. */
struct node_restic *node_restic_describe(struct node_restics *restics,
                                         const struct node_restic_request *request,
                                         const char *snapshot);
/* Serves the disk of a snapshot by NBD on request->stream, which must stay open meanwhile. */
struct node_restic *node_restic_serve(struct node_restics *restics,
                                      const struct node_restic_request *request,
                                      const char *snapshot);
/* The same for a test boot of the VM with this id. */
struct node_restic *node_restic_serve_boot(struct node_restics *restics,
                                           const struct node_restic_request *request,
                                           const char *snapshot, const char *vm);
/* Whether the job is waiting for its turn, here or on the machine with the folder. */
bool node_restic_is_queued(const struct node_restic *job);
/* Whether this node is verifying, and so perhaps repairing, the repository of this order. */
bool node_restics_are_repairing(const struct node_restics *restics, const json_t *order);
/* Whether the client of a served disk is waiting for the backup at this moment. */
bool node_restic_is_waiting(const struct node_restic *job);
/* Runs any order of services/backup/restic/restic_order.h, and takes ownership of `order`. With the field
 * "in_turn", even a light job waits in the queue. */
struct node_restic *node_restic_order(struct node_restics *restics,
                                      const struct node_restic_request *request, json_t *order);
/* `done` is not called. NULL is allowed. */
void node_restic_cancel(struct node_restic *job);

/* `flows` must stay valid. Returns NULL if memory runs out. */
struct node_restics *node_restics_open(const struct node_flows *flows);
/* An observer sees each job before it is queued, and the answer of each job that has run on this
 * machine. `result` is never NULL, because the answer matters after a failure too. */
struct node_restic_observer {
    void *context;
    void (*begins)(void *context, json_t *order);
    void (*ended)(void *context, const json_t *order, const struct node_restic_result *result,
                  const struct ppn_failure *failure);
};
void node_restics_observe(struct node_restics *restics, struct node_restic_observer observer);
/* Remaining jobs fail with CLOSED. NULL is allowed. */
void node_restics_close(struct node_restics *restics);
/* Deletes the files that this machine keeps about a repository. */
enum ppn_error node_restic_delete_cache(const struct node_restics *restics, const char *location,
                                        struct ppn_failure *failure) PPN_CHECK;
