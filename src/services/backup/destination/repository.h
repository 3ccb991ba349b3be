// SPDX-License-Identifier: ISC
#pragma once

/* The backup repositories that the pool knows. Users call them destinations, and the API calls them
 * "places". Each is a shared setting that only the owner's machines with `operate` receive, because
 * it opens the backups of all VMs. A struct restic_repository holds secrets, so only location.text
 * may be shown. On a locked machine they are missing (secrets.h), and a job gets them when it starts. */

#include "node/pool/pool.h"
#include "services/backup/restic/restic_repository.h"
#include "services/backup/state/folder_host.h"

struct node_backups;

enum { NODE_REPOSITORIES_MAX = 16 };

/* `text` is a location as people write it, its key (restic_repository_key), or "" for the only one.
 * A folder is also found by the present name of its machine.
 * Fails with NOT_FOUND, INVALID, or UNAUTHORIZED on a machine that may not know repositories. */
enum ppn_error node_repository_find(const struct node_backups *backups, const char *text,
                                    struct restic_repository *repo,
                                    struct ppn_failure *failure) PPN_CHECK;
/* The same, but `text` may also name an open view (view.h), for which node_repository_find fails
 * with READ_ONLY. */
enum ppn_error node_repository_find_readable(const struct node_backups *backups, const char *text,
                                             struct restic_repository *repo,
                                             struct ppn_failure *failure) PPN_CHECK;
/* Iterates over the initialized repositories. Start with *cursor = 0; false means the end. */
bool node_repository_next(const struct node_backups *backups, uint32_t *cursor,
                          struct restic_repository *repo);
/* Returns a new object whose keys are the paths of a member's folders, or of all folders if `host`
 * is NULL. */
json_t *node_repository_paths(const struct node_backups *backups, const struct ppn_node_id *host);

/* Describes the repository for the API, without its secrets. */
json_t *node_repository_json(const struct restic_repository *repo);

/* Returns UNAUTHORIZED for a member that is rented or does not have `operate`. */
enum ppn_error node_repository_check_asker(const struct node_pool *pool,
                                           const struct ppn_node_id *asker,
                                           struct ppn_failure *failure) PPN_CHECK;
/* Whether this member may run restic for the repository when it is alive. It must have `operate`,
 * must not be rented, and must own the folder, if the repository is one. The failure says
 * which condition is not met. */
enum ppn_error node_repository_check_runner(const struct node_pool *pool,
                                            const struct restic_repository *repo,
                                            const struct ppn_node_id *member,
                                            struct ppn_failure *failure) PPN_CHECK;
/* Returns UNREACHABLE if the machines that could run restic for it are locked (secrets.h). */
enum ppn_error node_repository_check_unlocked(const struct node_pool *pool,
                                              const struct restic_repository *repo,
                                              struct ppn_failure *failure) PPN_CHECK;
/* Whether this machine is responsible for a job that only one machine in the pool does. That is the
 * live runner with the lowest ID. */
bool node_repository_is_first_runner(const struct node_pool *pool,
                                     const struct restic_repository *repo);
/* Whether this member may restore from the repository: as a runner, or through the machine that has
 * the folder (remote_job.h), which must be on. */
enum ppn_error node_repository_check_reader(const struct node_pool *pool,
                                            const struct restic_repository *repo,
                                            const struct ppn_node_id *member,
                                            struct ppn_failure *failure) PPN_CHECK;
/* Chooses the machine that runs restic. For a folder, that is its own machine. Otherwise it is
 * `preferred`, if that machine can run restic, or else this node. `preferred` may be NULL. */
enum ppn_error node_repository_runner(const struct node_pool *pool,
                                      const struct restic_repository *repo,
                                      const struct ppn_node_id *preferred,
                                      struct ppn_node_id *runner,
                                      struct ppn_failure *failure) PPN_CHECK;

/* Called once, from the loop. `created` means that the repository is new, so its recovery sheet has
 * not been printed yet. */
typedef void node_repository_fn(void *context, const struct restic_repository *repo, bool created,
                                const struct ppn_failure *failure);

/* What may be created if it is missing. */
struct node_creation {
    bool repository, bucket;
};

/* Opens the repository, or initializes a missing one if it may, and adds it to the pool. Call
 * it on a machine that may run restic for the repository. Without a password, it uses the known one
 * or generates one, which is stored durably before the repository is created. UNAUTHORIZED means
 * that the password is wrong. After an error, `done` is not called. */
enum ppn_error node_repository_add(struct node_backups *backups,
                                   const struct restic_repository *repo, struct node_creation may,
                                   node_repository_fn *done, void *context,
                                   struct ppn_failure *failure) PPN_CHECK;
/* The pool forgets the location and the password; the backups stay. `done` gets no repository. */
enum ppn_error node_repository_forget(struct node_backups *backups,
                                      const struct restic_repository *repo,
                                      node_repository_fn *done, void *context,
                                      struct ppn_failure *failure) PPN_CHECK;
/* Returns REFUSED for a result of node_repository_find that was only downloaded to the system
 * disk. */
enum ppn_error node_repository_check_writable(const struct restic_repository *repo,
                                              struct ppn_failure *failure) PPN_CHECK;
/* Replaces the temporary repository, which is in this machine's state directory, with an empty one. The
 * pool never learns of it: it is not listed, stored or shared, and only node_repository_find on this
 * machine finds it, by its exact location. */
enum ppn_error node_repository_add_temporary(struct node_backups *backups, node_repository_fn *done,
                                             void *context, struct ppn_failure *failure) PPN_CHECK;
/* Returns REFUSED for a location inside the temporary repository, where a backup would not last. */
enum ppn_error node_repository_check_permanent(const struct node_pool *pool,
                                               const struct restic_location *location,
                                               struct ppn_failure *failure) PPN_CHECK;
/* Stops an unfinished node_repository_add_temporary, without calling `done`. */
void node_repository_stop_temporary(struct node_backups *backups);
/* Deletes the temporary repository, even if an earlier daemon created it. */
enum ppn_error node_repository_delete_temporary(struct node_backups *backups,
                                                struct ppn_failure *failure) PPN_CHECK;
/* For node_backups_close: unfinished changes get CLOSED. */
void node_repositories_close(struct node_backups *backups);
