// SPDX-License-Identifier: ISC
#include "services/backup/destination/repository.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/json.h"
#include "lib/base/step.h"
#include "lib/input/secret.h"
#include "lib/input/text.h"
#include "lib/model/features.h"
#include "lib/os/os_file.h"
#include "node/pool/shared_settings.h"
#include "node/pool/too_old.h"
#include "services/backup/destination/restic.h"
#include "services/backup/destination/usb_client.h"
#include "services/backup/destination/view.h"
#include "services/backup/secrets/credentials.h"
#include "services/backup/secrets/phrase.h"
#include "services/backup/secrets/secrets.h"
#include "services/backup/state/flow.h"
#include "services/backup/state/loss_record.h"
#include "services/backup/state/protection_record.h"

#define PREFIX           NODE_REPOSITORY_PREFIX
#define TEMPORARY_FOLDER "selftest-backup"

enum { NAME_TEXT = sizeof(PREFIX) + RESTIC_REPOSITORY_KEY_TEXT };

static const struct ppn_failure no_memory = {.code = PPN_ERROR_NO_MEMORY, .text = "out of memory"};

static void setting_name(const char *location, char name[static NAME_TEXT])
{
    (void)ppn_text_copy(name, NAME_TEXT, PREFIX);
    restic_repository_key(location, name + strlen(PREFIX));
}

static void infer_host(const struct node_backups *backups, struct restic_repository *repo)
{
    struct node_shared_entry entry;
    char name[NAME_TEXT];
    uint32_t cursor = 0;
    if (repo->location.kind != RESTIC_FOLDER || !ppn_node_id_is_zero(&repo->node))
        return;

    setting_name(repo->location.text, name);
    if (node_shared_next(backups->shared, name, &cursor, &entry))
        node_repository_infer_host(backups->flows->pool, &entry.signer, repo);
}

/* A bucket that an earlier release has added gets its region from the last check, because rewriting
 * this setting could undo a change of keys. */
static bool read_repository(const struct node_backups *backups, const json_t *value,
                            struct restic_repository *repo)
{
    struct node_member member;
    if (!node_secrets_read(backups, value, repo))
        return false;
    infer_host(backups, repo);
    if (node_repository_host(backups->flows->pool, repo, &member))
        repo->node = member.id;
    if (repo->location.kind == RESTIC_S3 && node_protection_region(backups, repo)[0] != '\0')
        (void)ppn_text_copy(repo->s3_region, sizeof(repo->s3_region),
                            node_protection_region(backups, repo));
    return true;
}

bool node_repository_next(const struct node_backups *backups, uint32_t *cursor,
                          struct restic_repository *repo)
{
    struct node_shared_entry entry;
    while (node_shared_next(backups->shared, PREFIX, cursor, &entry))
        if (read_repository(backups, entry.value, repo) && repo->repository[0] != '\0')
            return true;
    return false;
}

json_t *node_repository_paths(const struct node_backups *backups, const struct ppn_node_id *host)
{
    json_t *paths = json_object();
    struct restic_repository repo;
    for (uint32_t cursor = 0; node_repository_next(backups, &cursor, &repo);)
        if (repo.location.kind == RESTIC_FOLDER &&
            (host == NULL || ppn_node_id_equal(&repo.node, host)))
            (void)json_object_set_new(paths, repo.location.path, json_true());
    return paths;
}

json_t *node_repository_json(const struct restic_repository *repo)
{
    static const char *const kinds[] = {"folder", "sftp", "s3", "smb"};
    char key[RESTIC_REPOSITORY_KEY_TEXT];
    restic_repository_key(repo->location.text, key);
    return json_pack("{s:s, s:s, s:b, s:s, s:s, s:s*}", "key", key, "location", repo->location.text,
                     "restore_only", restic_repository_is_read_only(repo), "kind",
                     kinds[repo->location.kind], "repository", repo->repository, "as_of",
                     restic_location_is_view(&repo->location) ? repo->location.as_of : NULL);
}

static enum ppn_error find_only(const struct node_backups *backups, struct restic_repository *repo,
                                struct ppn_failure *failure)
{
    struct restic_repository other;
    uint32_t cursor = 0;
    if (!node_repository_next(backups, &cursor, repo))
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND,
                        "the pool has no backup destination yet: name one, such as /media/usb/ppn");
    if (node_repository_next(backups, &cursor, &other))
        return ppn_fail_with(failure, PPN_ERROR_INVALID, PPN_NEXT(LIST_BACKUPS),
                             "the pool has several backup destinations: name one; see {next}");
    return PPN_OK;
}

static bool find_by_present_name(const struct node_backups *backups,
                                 const struct restic_location *location,
                                 struct restic_repository *repo)
{
    struct node_member host;
    if (location->kind != RESTIC_FOLDER || location->text[0] == '\0' ||
        !node_member_by_name(backups->flows->pool, location->host, &host))
        return false;

    for (uint32_t cursor = 0; node_repository_next(backups, &cursor, repo);)
        if (repo->location.kind == RESTIC_FOLDER && ppn_node_id_equal(&repo->node, &host.id) &&
            strcmp(repo->location.path, location->path) == 0)
            return true;
    sodium_memzero(repo, sizeof(*repo));
    return false;
}

enum ppn_error node_repository_find_readable(const struct node_backups *backups, const char *text,
                                             struct restic_repository *repo,
                                             struct ppn_failure *failure)
{
    const struct node_pool *pool = backups->flows->pool;
    struct restic_location location = {0};
    char name[NAME_TEXT];
    if (!node_shared_trusted(pool, &pool->identity.id))
        return ppn_fail(failure, PPN_ERROR_UNAUTHORIZED,
                        "only your own machines with the `operate` permission know the backup "
                        "destinations: run this on one of them");
    if (text[0] == '\0')
        return find_only(backups, repo, failure);
    if (backups->temporary != NULL && strcmp(text, backups->temporary->location.text) == 0) {
        *repo = *backups->temporary;
        return PPN_OK;
    }
    if (strlen(text) == RESTIC_REPOSITORY_KEY_TEXT - 1 &&
        text[strspn(text, "0123456789abcdef")] == '\0')
        (void)snprintf(name, sizeof(name), PREFIX "%s", text);
    else if (restic_location_parse(text, pool->name, &location, failure) != PPN_OK)
        return PPN_ERROR_INVALID;
    else
        setting_name(location.text, name);
    if (read_repository(backups, node_shared_get(backups->shared, name), repo) &&
        repo->repository[0] != '\0')
        return PPN_OK;
    if (node_view_find(backups, name + strlen(PREFIX), repo) ||
        find_by_present_name(backups, &location, repo))
        return PPN_OK;
    return ppn_fail_with(failure, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_BACKUPS),
                         "the pool has no backup destination %s; see {next}",
                         location.text[0] != '\0' ? location.text : text);
}

enum ppn_error node_repository_find(const struct node_backups *backups, const char *text,
                                    struct restic_repository *repo, struct ppn_failure *failure)
{
    enum ppn_error error = node_repository_find_readable(backups, text, repo, failure);

    return error == PPN_OK && restic_location_is_view(&repo->location)
               ? ppn_fail(failure, PPN_ERROR_READ_ONLY, RESTIC_VIEW_READ_ONLY, repo->location.text)
               : error;
}

enum ppn_error node_repository_check_asker(const struct node_pool *pool,
                                           const struct ppn_node_id *asker,
                                           struct ppn_failure *failure)
{
    if (node_shared_trusted(pool, asker))
        return PPN_OK;
    return ppn_fail_with(failure, PPN_ERROR_UNAUTHORIZED, PPN_NEXT(LIST_RIGHTS),
                         "only your own machines with the `operate` permission handle backups: run "
                         "this on one of them; see {next}");
}

static enum ppn_error check_rights(const struct node_pool *pool,
                                   const struct restic_repository *repo,
                                   const struct ppn_node_id *member, struct ppn_failure *failure)
{
    char scratch[PPN_FINGERPRINT_TEXT];
    const char *name = node_member_name(pool, member, scratch);
    struct ppn_profile profile;
    if (!node_profile_by_id(pool, member, &profile))
        return ppn_fail_with(failure, PPN_ERROR_UNREACHABLE, PPN_NEXT(LIST_NODES),
                             "%s has not been heard from yet; try again when {next} shows it alive",
                             name);
    if (node_check_release(pool, member, failure) != PPN_OK)
        return PPN_ERROR_UNSUPPORTED;
    if (repo->encrypted_by != NULL && !ppn_node_id_equal(member, &pool->identity.id) &&
        (profile.features & PPN_FEATURE_BACKUP_SECRETS) == 0)
        return ppn_fail(failure, PPN_ERROR_UNSUPPORTED,
                        "%s runs an older version of PPN, so it cannot read encrypted backup "
                        "passwords: upgrade %s",
                        name, name);
    if (!node_shared_trusted(pool, member))
        return ppn_fail_with(failure, PPN_ERROR_UNAUTHORIZED, PPN_NEXT(LIST_RIGHTS),
                             "%s is rented or does not have the `operate` permission, so it may "
                             "not open backups; see {next}",
                             name);
    return PPN_OK;
}

/* Finds a live member that has the secrets of a repository on a server. */
static bool find_unlocked(const struct node_pool *pool, const struct restic_repository *repo,
                          struct ppn_node_id *found)
{
    struct node_member member;

    for (uint32_t cursor = 0; node_member_next(pool, &cursor, &member);) {
        if ((ppn_node_id_equal(&member.id, &pool->identity.id) ||
             node_member_alive(pool, &member.id)) &&
            check_rights(pool, repo, &member.id, NULL) == PPN_OK &&
            node_secrets_check_member(repo, &member.id, NULL) == PPN_OK) {
            *found = member.id;
            return true;
        }
    }
    return false;
}

/* A locked member leaves a server to the others. If all are locked it keeps the work, so that the
 * failures are reported. */
static enum ppn_error check_member(const struct node_pool *pool,
                                   const struct restic_repository *repo,
                                   const struct ppn_node_id *member, struct ppn_failure *failure)
{
    struct ppn_node_id other;
    enum ppn_error error = check_rights(pool, repo, member, failure);

    return error == PPN_OK && repo->location.kind != RESTIC_FOLDER &&
                   node_secrets_check_member(repo, member, NULL) != PPN_OK &&
                   find_unlocked(pool, repo, &other)
               ? node_secrets_check_member(repo, member, failure)
               : error;
}

enum ppn_error node_repository_check_unlocked(const struct node_pool *pool,
                                              const struct restic_repository *repo,
                                              struct ppn_failure *failure)
{
    struct ppn_node_id runner = pool->identity.id;

    if (repo->location.kind == RESTIC_FOLDER)
        runner = repo->node;
    else
        (void)find_unlocked(pool, repo, &runner);
    return node_secrets_check_member(repo, &runner, failure);
}

enum ppn_error node_repository_check_runner(const struct node_pool *pool,
                                            const struct restic_repository *repo,
                                            const struct ppn_node_id *member,
                                            struct ppn_failure *failure)
{
    char scratch[PPN_FINGERPRINT_TEXT];
    const char *name = node_member_name(pool, member, scratch);
    if (repo->location.kind == RESTIC_FOLDER && !node_repository_is_on(pool, repo, member))
        return ppn_fail(failure, PPN_ERROR_REFUSED, "%s is a folder on a different machine from %s",
                        repo->location.text, name);
    return check_member(pool, repo, member, failure);
}

bool node_repository_is_first_runner(const struct node_pool *pool,
                                     const struct restic_repository *repo)
{
    const struct ppn_node_id *self = &pool->identity.id;
    struct node_member member;

    for (uint32_t cursor = 0; node_member_next(pool, &cursor, &member);)
        if (memcmp(&member.id, self, sizeof(*self)) < 0 && node_member_alive(pool, &member.id) &&
            node_repository_check_runner(pool, repo, &member.id, NULL) == PPN_OK)
            return false;
    return node_repository_check_runner(pool, repo, self, NULL) == PPN_OK;
}

enum ppn_error node_repository_check_reader(const struct node_pool *pool,
                                            const struct restic_repository *repo,
                                            const struct ppn_node_id *member,
                                            struct ppn_failure *failure)
{
    char scratch[PPN_FINGERPRINT_TEXT];
    struct ppn_node_id host;
    enum ppn_error error = check_member(pool, repo, member, failure);
    if (error != PPN_OK || repo->location.kind != RESTIC_FOLDER)
        return error;
    error = node_repository_runner(pool, repo, NULL, &host, failure);
    if (error == PPN_OK && !ppn_node_id_equal(&host, &pool->identity.id) &&
        !node_member_may_hear(pool, &host))
        return ppn_fail(failure, PPN_ERROR_UNREACHABLE,
                        "%s, which has the backups, does not answer; switch it on",
                        node_member_name(pool, &host, scratch));
    return error;
}

/* Only a destination that the pool has added has an ID. In any other, the name may be mistyped. */
static enum ppn_error fail_without_machine(const struct restic_repository *repo,
                                           struct ppn_failure *failure)
{
    const char *location = repo->location.text;

    if (repo->repository[0] == '\0')
        return ppn_fail_with(failure, PPN_ERROR_UNREACHABLE, PPN_NEXT(LIST_NODES),
                             "the pool has no machine %s; see {next}", repo->location.host);
    return ppn_fail_with(
        failure, PPN_ERROR_UNREACHABLE,
        PPN_NEXT(FORGET_DESTINATION, ppn_step_argument_valid(location) ? location : NULL),
        "%s is no longer in the pool: connect its backup disk to another machine, and add it "
        "there. Then remove the old destination ({next})",
        repo->location.host);
}

enum ppn_error node_repository_runner(const struct node_pool *pool,
                                      const struct restic_repository *repo,
                                      const struct ppn_node_id *preferred,
                                      struct ppn_node_id *runner, struct ppn_failure *failure)
{
    struct node_member member;
    *runner = pool->identity.id;
    if (repo->location.kind == RESTIC_FOLDER) {
        if (!node_repository_host(pool, repo, &member))
            return fail_without_machine(repo, failure);
        *runner = member.id;
    } else if (preferred != NULL && node_member_alive(pool, preferred) &&
               node_repository_check_runner(pool, repo, preferred, NULL) == PPN_OK) {
        *runner = *preferred;
    } else if (node_secrets_check_member(repo, runner, NULL) != PPN_OK) {
        (void)find_unlocked(pool, repo, runner);
    }
    return node_repository_check_runner(pool, repo, runner, failure);
}

/* ---- adding and forgetting ---- */

enum stage { PROBE, KEEP_PASSWORD, CREATE, PUBLISH, FORGET };

struct node_repository_change {
    LIST_ENTRY(node_repository_change) link;
    struct node_backups *backups;
    struct restic_repository repo;
    enum stage stage;
    bool create, created, temporary, ready;
    bool create_bucket;                /* the owner has confirmed that */
    bool writes;                       /* it is added for backups, and not only for restores */
    bool was_clear;                    /* the pool has stored its secrets unencrypted */
    bool generated;                    /* PPN has generated the password */
    char given[RESTIC_SECRET_MAX + 1]; /* the request's password, or "" */
    unsigned spelling;                 /* the next variant of that password to try */
    uint32_t known;                    /* the cursor of the next known password to try */
    uint64_t credentials_ms;           /* the date of its credentials (credentials.h) */
    /* the sealed passwords left to try; NULL until they are read */
    json_t *boxes;
    json_t *checked; /* the answer that has an S3 key's permissions, or NULL */
    struct node_usb_call *mount;
    struct node_restic *job;
    node_repository_fn *done;
    void *context;
};

static void free_change(struct node_repository_change *change)
{
    LIST_REMOVE(change, link);
    node_usb_cancel(change->mount);
    node_restic_cancel(change->job);
    json_decref(change->boxes);
    json_decref(change->checked);
    node_shared_forget(change->backups->shared, change);
    sodium_memzero(change, sizeof(*change));
    free(change);
}

static void end_change(struct node_repository_change *change, const struct ppn_failure *failure)
{
    change->done(change->context, failure == NULL && change->stage != FORGET ? &change->repo : NULL,
                 change->created, failure);
    free_change(change);
}

static void on_prepared(void *context, const struct node_restic_result *result,
                        const struct ppn_failure *failure);

static bool run_prepare(struct node_repository_change *change, enum stage stage)
{
    struct node_restic_request request = {&change->repo, change, on_prepared, NULL, 0};
    change->stage = stage;
    change->job = node_restic_order(
        change->backups->restics, &request,
        json_pack("{s:s, s:b, s:b, s:b, s:b, s:b, s:b, s:b}", "verb", "prepare", "known",
                  change->ready, "create", change->create, "probe", stage == PROBE, "drawn",
                  change->generated, "writes", change->writes, "checked", change->checked != NULL,
                  "create_bucket", change->create_bucket));
    return change->job != NULL;
}

static void on_stored(void *context, const struct ppn_failure *failure)
{
    struct node_repository_change *change = context;
    if (failure != NULL || change->stage != KEEP_PASSWORD)
        end_change(change, failure);
    else if (!run_prepare(change, CREATE))
        end_change(change, &no_memory);
}

static enum ppn_error keep_in_memory(struct node_repository_change *change, enum stage stage,
                                     struct ppn_failure *failure)
{
    if (stage == PUBLISH) {
        change->backups->temporary = malloc(sizeof(change->repo));
        if (change->backups->temporary == NULL)
            return ppn_fail(failure, no_memory.code, "%s", no_memory.text);
        *change->backups->temporary = change->repo;
    }

    change->stage = stage;
    on_stored(change, NULL);
    return PPN_OK;
}

/* Another machine may have replaced the credentials while this one was trying the old ones. */
static json_t *value_to_store(const struct node_repository_change *change, const char *name,
                              struct ppn_failure *failure)
{
    const json_t *stored = node_shared_get(change->backups->shared, name);
    if (change->ready && ppn_json_count(stored, NODE_CREDENTIALS_DATE) > change->credentials_ms) {
        (void)ppn_fail(failure, PPN_ERROR_CONFLICT,
                       "another machine has just replaced the keys of %s; try again",
                       change->repo.location.text);
        return NULL;
    }

    json_t *clear = restic_repository_json(&change->repo);
    (void)ppn_json_put(clear, NODE_CREDENTIALS_DATE,
                       json_integer((json_int_t)change->credentials_ms));
    return node_secrets_protect(change->backups, &change->repo, change->was_clear, clear, failure);
}

static enum ppn_error store(struct node_repository_change *change, enum stage stage,
                            struct ppn_failure *failure)
{
    char name[NAME_TEXT];
    if (change->temporary)
        return keep_in_memory(change, stage, failure);
    if (restic_location_is_view(&change->repo.location)) {
        change->stage = stage;
        return node_view_store(change->backups, &change->repo, on_stored, change, failure);
    }

    setting_name(change->repo.location.text, name);
    json_t *value = stage != FORGET ? value_to_store(change, name, failure) : NULL;
    if (value == NULL && stage != FORGET)
        return failure->code;
    change->stage = stage;
    if (stage == PUBLISH)
        node_protection_added(change->backups, &change->repo, change->checked);
    else if (stage == FORGET)
        node_protection_forget(change->backups, &change->repo);
    enum ppn_error error = node_shared_set(change->backups->shared, name, value,
                                           NODE_SHARED_PRIVATE, on_stored, change, failure);
    json_decref(value);
    return error;
}

static bool next_spelling(struct node_repository_change *change)
{
    return input_secret_spelling(change->given, &change->spelling, change->repo.password,
                                 sizeof(change->repo.password));
}

/* A disk that was moved from another machine still has the password that the pool knows for its old
 * location. */
static bool take_known_password(struct node_repository_change *change)
{
    struct restic_repository other;
    while (change->repo.location.kind == RESTIC_FOLDER &&
           node_repository_next(change->backups, &change->known, &other)) {
        if (other.location.kind == RESTIC_FOLDER && !restic_repository_is_locked(&other) &&
            strcmp(other.location.path, change->repo.location.path) == 0) {
            memcpy(change->repo.password, other.password, sizeof(other.password));
            return true;
        }
    }
    return false;
}

static void need_password(struct node_repository_change *change)
{
    const char *location = change->repo.location.text, *node = change->backups->flows->pool->name;
    struct ppn_advice advice = {.cause = PPN_CAUSE_PASSWORD_NEEDED,
                                .next = PPN_STEP(GIVE_PASSWORD)};
    struct ppn_failure failure;

    if (change->boxes != NULL) {
        (void)ppn_fail_with(&failure, PPN_ERROR_EXISTS, advice,
                            "this recovery phrase does not open %s. Enter another phrase, or give "
                            "the password from its recovery sheet with {next}",
                            location);
    } else {
        advice.other = PPN_STEP(UNLOCK_PHRASE, node);
        (void)ppn_fail_with(&failure, PPN_ERROR_EXISTS, advice,
                            "%s has a repository: give the password from its recovery sheet with "
                            "{next}, or enter the recovery phrase on %s ({other})",
                            location, node);
    }
    end_change(change, &failure);
}

/* Every box is tried, because one may contain a password that has since been changed. */
static void try_next_box(struct node_repository_change *change)
{
    char *password = change->repo.password;
    bool opened = false;
    while (!opened && json_array_size(change->boxes) > 0) {
        size_t last = json_array_size(change->boxes) - 1;
        json_auto_t *one = json_pack("[O]", json_array_get(change->boxes, last));
        (void)json_array_remove(change->boxes, last);
        opened = node_phrase_unseal(change->backups, one, (uint8_t *)password, RESTIC_SECRET_MAX);
    }
    password[RESTIC_SECRET_MAX] = '\0';

    if (!opened)
        need_password(change);
    else if (!run_prepare(change, PROBE))
        end_change(change, &no_memory);
}

static void on_boxes(void *context, const struct node_restic_result *result,
                     const struct ppn_failure *failure)
{
    struct node_repository_change *change = context;
    change->job = NULL;
    if (failure != NULL) {
        end_change(change, failure);
        return;
    }

    change->boxes = json_deep_copy(json_object_get(result->answer, "boxes"));
    try_next_box(change);
}

/* A recovery phrase that is held here opens the password in the destination's escrow (escrow.h). */
static void try_phrase(struct node_repository_change *change)
{
    struct node_restic_request request = {
        .repo = &change->repo, .context = change, .done = on_boxes};
    if (change->boxes != NULL || !node_phrase_held(change->backups)) {
        try_next_box(change);
        return;
    }

    change->job =
        node_restic_order(change->backups->restics, &request, json_pack("{s:s}", "verb", "boxes"));
    if (change->job == NULL)
        end_change(change, &no_memory);
}

static void on_wrong_password(struct node_repository_change *change,
                              const struct ppn_failure *failure)
{
    change->create = false;
    if (change->given[0] == '\0' && !take_known_password(change)) {
        try_phrase(change);
    } else if (change->given[0] != '\0' && !next_spelling(change)) {
        end_change(change, failure);
    } else if (!run_prepare(change, PROBE)) {
        end_change(change, &no_memory);
    }
}

static void on_prepared(void *context, const struct node_restic_result *result,
                        const struct ppn_failure *failure)
{
    struct node_repository_change *change = context;
    struct restic_repository *repo = &change->repo;
    struct ppn_failure own;
    change->job = NULL;
    if (failure != NULL && failure->advice.cause == PPN_CAUSE_PASSWORD_WRONG) {
        on_wrong_password(change, failure);
        return;
    }
    if (failure != NULL) {
        end_change(change, failure);
        return;
    }
    const char *id = json_string_value(json_object_get(result->answer, "repository"));
    /* At this point, only a password that consists entirely of spaces is still untrimmed. */
    if (id == NULL && change->given[0] != '\0' && input_secret_trim(repo->password)) {
        end_change(change, &PPN_FAILURE(PPN_ERROR_INVALID, "the password is empty"));
        return;
    }
    (void)ppn_text_copy(repo->repository, sizeof(repo->repository), id != NULL ? id : "");
    repo->found_on_system_disk |=
        json_is_true(json_object_get(result->answer, "found_on_system_disk"));
    change->created = change->created || id == NULL;
    if (json_object_get(result->answer, "region") != NULL)
        (void)ppn_text_copy(repo->s3_region, sizeof(repo->s3_region),
                            ppn_json_text(result->answer, "region"));
    if (change->checked == NULL && json_object_get(result->answer, "protection") != NULL)
        change->checked = json_deep_copy(result->answer);
    if (store(change, id != NULL ? PUBLISH : KEEP_PASSWORD, &own) != PPN_OK)
        end_change(change, &own);
}

static void generate_password(char password[static RESTIC_SECRET_MAX + 1])
{
    uint8_t random[INPUT_PASSWORD_LETTERS];
    randombytes_buf(random, sizeof(random));
    input_password(random, password);
    sodium_memzero(random, sizeof(random));
}

static struct node_repository_change *new_change(struct node_backups *backups,
                                                 const struct restic_repository *repo,
                                                 node_repository_fn *done, void *context,
                                                 struct ppn_failure *failure)
{
    struct node_repository_change *other;
    LIST_FOREACH (other, &backups->changes, link) {
        if (strcmp(other->repo.location.text, repo->location.text) == 0) {
            (void)ppn_fail(failure, PPN_ERROR_BUSY, "%s is being set up; try again in a moment",
                           repo->location.text);
            return NULL;
        }
    }
    struct node_repository_change *change = calloc(1, sizeof(*change));
    if (change == NULL) {
        *failure = no_memory;
        return NULL;
    }
    *change = (struct node_repository_change){
        .backups = backups, .repo = *repo, .done = done, .context = context};
    LIST_INSERT_HEAD(&backups->changes, change, link);
    return change;
}

static uint32_t count_repositories(const struct node_backups *backups)
{
    struct restic_repository repo;
    uint32_t cursor = 0, count = 0;
    while (node_repository_next(backups, &cursor, &repo))
        count++;
    return count;
}

/* Validates the credentials. Those that the request omits keep their old values. */
static enum ppn_error merge_credentials(struct restic_repository *repo,
                                        const struct restic_repository *known,
                                        struct ppn_failure *failure)
{
    enum restic_kind kind = repo->location.kind;
    char given[sizeof(repo->ca)];
    struct ppn_failure cause;
    memcpy(given, repo->ca, sizeof(given));
    if (given[0] != '\0' && strncmp(repo->location.text, "s3:https:", strlen("s3:https:")) != 0)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "a certificate can be used only with s3:https://");
    if (given[0] != '\0' && input_certificate(input_string(given), repo->ca, &cause) != PPN_OK)
        return ppn_fail_with(failure, PPN_ERROR_INVALID, cause.advice, "\"ca\" %.200s", cause.text);
    if (known != NULL && given[0] == '\0')
        memcpy(repo->ca, known->ca, sizeof(repo->ca));
    if (known != NULL && repo->s3_key_id[0] == '\0' && repo->s3_secret[0] == '\0') {
        memcpy(repo->s3_key_id, known->s3_key_id, sizeof(repo->s3_key_id));
        memcpy(repo->s3_secret, known->s3_secret, sizeof(repo->s3_secret));
        memcpy(repo->s3_region, known->s3_region, sizeof(repo->s3_region));
    }
    if (known != NULL && repo->smb_user[0] == '\0') {
        memcpy(repo->smb_user, known->smb_user, sizeof(repo->smb_user));
        memcpy(repo->smb_password, known->smb_password, sizeof(repo->smb_password));
    }
    (void)input_secret_trim(repo->smb_user);
    if (kind == RESTIC_SMB && repo->smb_user[0] == '\0')
        return ppn_fail(
            failure, PPN_ERROR_INVALID,
            "a share needs a user in \"smb_user\"; if it is open to everyone, use guest");
    (void)input_secret_trim(repo->s3_key_id);
    (void)input_secret_trim(repo->s3_secret);
    (void)input_secret_trim(repo->s3_region);
    if (kind == RESTIC_S3 && (repo->s3_key_id[0] == '\0' || repo->s3_secret[0] == '\0'))
        return ppn_fail(failure, PPN_ERROR_INVALID, "S3 needs \"s3_key_id\" and \"s3_secret\"");
    if (kind == RESTIC_SFTP && (repo->ssh_key[0] == '\0' || repo->host_key[0] == '\0'))
        return ppn_fail(failure, PPN_ERROR_INVALID, "SFTP needs \"ssh_key\" and \"host_key\"");
    return PPN_OK;
}

/* A machine without ppn-usb can still use the folders that its owner has mounted. */
static void on_mounted(void *context, json_t *, const struct ppn_failure *failure)
{
    struct node_repository_change *change = context;
    change->mount = NULL;
    if (failure != NULL && failure->code != PPN_ERROR_UNSUPPORTED)
        end_change(change, failure);
    else if (!run_prepare(change, PROBE))
        end_change(change, &no_memory);
}

static bool begin_change(struct node_repository_change *change)
{
    const struct restic_location *location = &change->repo.location;
    struct ppn_failure unused;
    if (location->kind == RESTIC_FOLDER)
        change->mount =
            node_usb_mount(change->backups->usb, location->path, on_mounted, change, &unused);
    return change->mount != NULL || run_prepare(change, PROBE);
}

/* A new view starts with the credentials of the latest one, or else with those of its destination. */
static bool find_stored(const struct node_backups *backups, const struct restic_location *location,
                        struct restic_repository *known)
{
    char destination[RESTIC_LOCATION_MAX + 1], name[NAME_TEXT];

    restic_location_destination(location, destination);
    setting_name(destination, name);
    return (restic_location_is_view(location) && node_view_latest(backups, location, known)) ||
           read_repository(backups, node_shared_get(backups->shared, name), known);
}

/* A locked machine opens a destination as a new pool would: with the credentials in the request, and
 * the password from the recovery sheet or from the escrow. */
static enum ppn_error check_locked(const struct node_backups *backups,
                                   const struct restic_repository *repo,
                                   const struct restic_repository *known,
                                   struct ppn_failure *failure)
{
    bool has_credentials = (repo->location.kind != RESTIC_S3 || repo->s3_secret[0] != '\0') &&
                           (repo->location.kind != RESTIC_SMB || repo->smb_user[0] != '\0');
    if (has_credentials && (repo->password[0] != '\0' || node_phrase_held(backups)))
        return PPN_OK;

    enum ppn_error error = node_secrets_need(backups, known, failure);
    if (error == PPN_ERROR_UNREACHABLE && has_credentials)
        failure->advice.cause = PPN_CAUSE_PASSWORD_NEEDED;
    return error;
}

enum ppn_error node_repository_add(struct node_backups *backups,
                                   const struct restic_repository *repo, struct node_creation may,
                                   node_repository_fn *done, void *context,
                                   struct ppn_failure *failure)
{
    struct restic_repository known;
    if (node_repository_check_permanent(backups->flows->pool, &repo->location, failure) != PPN_OK)
        return failure->code;

    bool is_view = restic_location_is_view(&repo->location);
    if (is_view && may.repository)
        return ppn_fail(failure, PPN_ERROR_READ_ONLY, RESTIC_VIEW_READ_ONLY, repo->location.text);
    bool stored = find_stored(backups, &repo->location, &known);
    bool ready = stored && known.repository[0] != '\0';
    if (stored && check_locked(backups, repo, &known, failure) != PPN_OK)
        return failure->code;
    if (!ready && !is_view && count_repositories(backups) >= NODE_REPOSITORIES_MAX)
        return ppn_fail_with(failure, PPN_ERROR_FULL, PPN_NEXT(FORGET_DESTINATION),
                             "the pool already has %d backup destinations: forget one with {next}",
                             NODE_REPOSITORIES_MAX);
    struct node_repository_change *change = new_change(backups, repo, done, context, failure);
    if (change == NULL)
        return failure->code;
    if (merge_credentials(&change->repo, stored ? &known : NULL, failure) != PPN_OK) {
        free_change(change);
        return failure->code;
    }
    /* A known repository is never created again: if it is missing, the wrong disk is mounted. */
    if (repo->location.kind == RESTIC_FOLDER)
        change->repo.node = backups->flows->pool->identity.id;
    change->create = may.repository && !ready;
    change->create_bucket = may.bucket;
    change->writes = may.repository;
    change->ready = ready;
    change->repo.found_on_system_disk = stored && known.found_on_system_disk;
    memcpy(change->given, repo->password, sizeof(change->given));
    bool given = change->given[0] != '\0';
    bool has_password = stored && !restic_repository_is_locked(&known);
    change->repo.encrypted_by = stored ? known.encrypted_by : NULL;
    change->was_clear = stored && known.encrypted_by == NULL;
    change->generated = !given && !has_password;
    change->created = !given && stored && !ready;
    change->repo.system_disk = repo->system_disk || (stored && known.system_disk);
    if (given)
        (void)next_spelling(change);
    else if (has_password)
        memcpy(change->repo.password, known.password, sizeof(known.password));
    else
        generate_password(change->repo.password);

    char name[NAME_TEXT];
    setting_name(repo->location.text, name);
    change->credentials_ms =
        node_credentials_date(backups->shared, name, &change->repo, stored ? &known : NULL);
    if (begin_change(change))
        return PPN_OK;
    free_change(change);
    return ppn_fail(failure, no_memory.code, "%s", no_memory.text);
}

enum ppn_error node_repository_forget(struct node_backups *backups,
                                      const struct restic_repository *repo,
                                      node_repository_fn *done, void *context,
                                      struct ppn_failure *failure)
{
    struct node_repository_change *change = new_change(backups, repo, done, context, failure);
    if (change == NULL)
        return failure->code;
    enum ppn_error error = store(change, FORGET, failure);
    if (error != PPN_OK)
        free_change(change);
    else
        node_loss_forget(backups, repo);
    return error;
}

enum ppn_error node_repository_check_writable(const struct restic_repository *repo,
                                              struct ppn_failure *failure)
{
    return restic_repository_is_read_only(repo)
               ? ppn_fail_with(failure, PPN_ERROR_REFUSED, PPN_NEXT(ALLOW_SYSTEM_DISK),
                               RESTIC_DOWNLOAD_READ_ONLY, repo->location.text)
               : PPN_OK;
}

/* ---- the temporary repository ---- */

static enum ppn_error temporary_location(const struct node_pool *pool,
                                         struct restic_location *location,
                                         struct ppn_failure *failure)
{
    char path[sizeof(pool->options.state_dir) + sizeof(TEMPORARY_FOLDER)];

    (void)snprintf(path, sizeof(path), "%s/" TEMPORARY_FOLDER, pool->options.state_dir);
    return restic_location_parse(path, pool->name, location, failure);
}

enum ppn_error node_repository_check_permanent(const struct node_pool *pool,
                                               const struct restic_location *location,
                                               struct ppn_failure *failure)
{
    struct restic_location temporary;
    if (temporary_location(pool, &temporary, NULL) != PPN_OK)
        return PPN_OK;

    size_t size = strlen(temporary.text);
    if (strncmp(location->text, temporary.text, size) != 0 ||
        (location->text[size] != '\0' && location->text[size] != '/'))
        return PPN_OK;
    return ppn_fail(failure, PPN_ERROR_REFUSED,
                    "the self-test deletes everything in %s; choose another folder",
                    temporary.text);
}

enum ppn_error node_repository_add_temporary(struct node_backups *backups, node_repository_fn *done,
                                             void *context, struct ppn_failure *failure)
{
    const struct node_pool *pool = backups->flows->pool;
    struct restic_repository repo = {.node = pool->identity.id, .system_disk = true};
    if (node_repository_delete_temporary(backups, failure) != PPN_OK ||
        temporary_location(pool, &repo.location, failure) != PPN_OK)
        return failure->code;

    struct node_repository_change *change = new_change(backups, &repo, done, context, failure);
    if (change == NULL)
        return failure->code;
    change->temporary = change->create = change->generated = true;
    generate_password(change->repo.password);
    if (run_prepare(change, PROBE))
        return PPN_OK;

    free_change(change);
    return ppn_fail(failure, no_memory.code, "%s", no_memory.text);
}

void node_repository_stop_temporary(struct node_backups *backups)
{
    for (struct node_repository_change *change = LIST_FIRST(&backups->changes), *next;
         change != NULL; change = next) {
        next = LIST_NEXT(change, link);
        if (change->temporary)
            free_change(change);
    }
}

static void forget_temporary(struct node_backups *backups)
{
    node_repository_stop_temporary(backups);
    free(backups->temporary);
    backups->temporary = NULL;
}

enum ppn_error node_repository_delete_temporary(struct node_backups *backups,
                                                struct ppn_failure *failure)
{
    const struct node_pool *pool = backups->flows->pool;
    struct restic_location location;

    forget_temporary(backups);
    if (temporary_location(pool, &location, NULL) == PPN_OK &&
        node_restic_delete_cache(backups->restics, location.text, failure) != PPN_OK)
        return failure->code;
    return os_directory_remove(pool->options.state_dir, TEMPORARY_FOLDER, failure);
}

void node_repositories_close(struct node_backups *backups)
{
    forget_temporary(backups);
    for (struct node_repository_change *change = LIST_FIRST(&backups->changes), *next;
         change != NULL; change = next) {
        next = LIST_NEXT(change, link);
        end_change(change, &PPN_FAILURE(PPN_ERROR_CLOSED, "ppn-node is stopping"));
    }
}
