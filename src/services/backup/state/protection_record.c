// SPDX-License-Identifier: ISC
#include "services/backup/state/protection_record.h"

#include <stdckdint.h>

#include "lib/base/json.h"
#include "lib/base/log.h"
#include "lib/os/os_clock.h"
#include "services/backup/restic/restic_bucket.h"
#include "services/backup/state/flow.h"
#include "services/backup/state/protection_disk.h"

#define PREFIX "backup-protection/"

enum {
    RECORD_VERSION = 1,
    NAME_TEXT = sizeof(PREFIX) + RESTIC_REPOSITORY_KEY_TEXT,
    STALE_MS = 3 * PROTECTION_CHECK_MS
};

static const char *name_of(const char *location, char name[static NAME_TEXT])
{
    (void)ppn_text_copy(name, NAME_TEXT, PREFIX);
    restic_repository_key(location, name + strlen(PREFIX));
    return name;
}

static const json_t *record_at(const struct node_backups *backups, const char *location)
{
    char name[NAME_TEXT];
    const json_t *record = node_shared_get(backups->shared, name_of(location, name));

    return ppn_json_count(record, "version") == RECORD_VERSION ? record : NULL;
}

const json_t *protection_record(const struct node_backups *backups,
                                const struct restic_repository *repo)
{
    const json_t *record = record_at(backups, repo->location.text);
    return strcmp(ppn_json_text(record, "repository"), repo->repository) == 0 ? record : NULL;
}

int64_t protection_age_ms(const json_t *record, const struct restic_repository *repo)
{
    if (record == NULL || strcmp(ppn_json_text(record, "key_id"), repo->s3_key_id) != 0)
        return INT64_MAX;
    return llabs(os_clock_wall().unix_ms - (int64_t)ppn_json_count(record, "checked_unix_ms"));
}

/* PPN 0.6.0 checks neither expiry rules nor the policy, and leaves this date as it is. */
static bool is_complete(const json_t *record)
{
    return ppn_json_count(record, "rules_unix_ms") == ppn_json_count(record, "checked_unix_ms");
}

/* A bucket with a problem is checked more often, so that the problem ends soon after its cause. */
bool protection_is_due(const json_t *record, const struct restic_repository *repo)
{
    bool has_problem = ppn_json_text(record, "rule")[0] != '\0' ||
                       json_object_get(record, "failing_unix_ms") != NULL;

    return !is_complete(record) ||
           protection_age_ms(record, repo) >=
               (has_problem ? PROTECTION_RETRY_S * 1000 : PROTECTION_CHECK_MS);
}

/* Whether only a policy that the key might delete could be protecting the governance locks. */
static bool has_unproven_locks(const json_t *record)
{
    return json_is_true(json_object_get(record, "locks_with_governance")) &&
           json_is_true(json_object_get(record, "policy_hidden"));
}

/* Returns why a check that found no risk does not prove that there is none, or "". */
static const char *missing_evidence(const json_t *record)
{
    const char *risk = ppn_json_text(record, "risk");
    if (has_unproven_locks(record))
        return "policy-hidden";
    if (risk[0] != '\0')
        return strcmp(risk, "untested") == 0 ? risk : "";

    if (json_is_true(json_object_get(record, "lifecycle_hidden")))
        return "lifecycle-hidden";
    return json_is_true(json_object_get(record, "policy_hidden")) ? "policy-hidden" : "";
}

/* Returns 0 for a date that is out of range. */
static int64_t to_ms(uint64_t unix_s)
{
    int64_t unix_ms;
    return ckd_mul(&unix_ms, unix_s, 1000) ? 0 : unix_ms;
}

/* Returns the date in milliseconds, or 0 if it has passed. */
static int64_t in_force(const json_t *object, const char *key)
{
    int64_t until_ms = to_ms(ppn_json_count(object, key));
    return until_ms > os_clock_wall().unix_ms ? until_ms : 0;
}

static const char *kind_of_bucket(const json_t *record, int64_t age_ms)
{
    bool unread = ppn_json_text(record, "default_lock")[0] != '\0' &&
                  json_object_get(record, "locked_until_s") == NULL;
    bool depends_on_key = json_is_true(json_object_get(record, "locks_with_governance"));
    if (age_ms == INT64_MAX || unread || (depends_on_key && age_ms >= STALE_MS))
        return "unknown";

    if (in_force(record, "locked_until_s") != 0 && !has_unproven_locks(record))
        return "locked";
    if (missing_evidence(record)[0] != '\0')
        return "unknown";
    if (ppn_json_text(record, "risk")[0] == '\0')
        return age_ms < STALE_MS && is_complete(record) ? "append-only" : "unknown";
    return json_is_true(json_object_get(record, "lock_hidden")) ? "unknown" : "deletable";
}

/* ---- writing ---- */

json_t *protection_fields(const struct restic_repository *repo, const json_t *answer)
{
    json_t *fields = json_deep_copy(json_object_get(answer, "protection"));
    json_int_t now_ms = os_clock_wall().unix_ms;

    if (json_object_get(fields, "risk") != NULL)
        (void)json_object_update_new(fields,
                                     json_pack("{s:s, s:I, s:I}", "key_id", repo->s3_key_id,
                                               "checked_unix_ms", now_ms, "rules_unix_ms", now_ms));
    (void)ppn_json_put(fields, "failure", json_null());
    return fields;
}

/* Notes when the checks began to fail or to leave a known protection unconfirmed, and when a bucket
 * that was protected became deletable. */
static void note_trends(json_t *record, const struct restic_repository *repo)
{
    const char *kind = kind_of_bucket(record, protection_age_ms(record, repo));
    int64_t now_ms = os_clock_wall().unix_ms;
    bool unconfirmed = json_object_get(record, "protected") != NULL &&
                       strcmp(kind, "unknown") == 0 && missing_evidence(record)[0] != '\0';

    if (json_object_get(record, "failure") == NULL && !unconfirmed)
        (void)json_object_del(record, "failing_unix_ms");
    else if (json_object_get(record, "failing_unix_ms") == NULL)
        (void)ppn_json_put(record, "failing_unix_ms", json_integer(now_ms));

    if (strcmp(kind, "locked") == 0 || strcmp(kind, "append-only") == 0) {
        (void)ppn_json_put(record, "protected", json_true());
        (void)json_object_del(record, "weakened_unix_ms");
    } else if (strcmp(kind, "deletable") == 0 && json_object_del(record, "protected") == 0) {
        (void)ppn_json_put(record, "weakened_unix_ms", json_integer(now_ms));
    }
}

enum ppn_error protection_update(const struct node_backups *backups,
                                 const struct restic_repository *repo, json_t *fields,
                                 node_shared_done_fn *done, void *context,
                                 struct ppn_failure *failure)
{
    const json_t *old = protection_record(backups, repo);
    json_auto_t *record = old != NULL ? json_deep_copy(old)
                                      : json_pack("{s:i, s:s}", "version", RECORD_VERSION,
                                                  "repository", repo->repository);
    char name[NAME_TEXT];
    if (fields == NULL || json_object_update(record, fields) != 0)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");

    for (void *at = json_object_iter(fields); at != NULL; at = json_object_iter_next(fields, at))
        if (json_is_null(json_object_iter_value(at)))
            (void)json_object_del(record, json_object_iter_key(at));
    note_trends(record, repo);

    if (done == NULL && json_equal(record, old))
        return PPN_OK;
    return node_shared_set(backups->shared, name_of(repo->location.text, name), record,
                           NODE_SHARED_PRIVATE, done, context, failure);
}

void protection_store(const struct node_backups *backups, const struct restic_repository *repo,
                      json_t *fields)
{
    struct ppn_failure failure;

    if (fields != NULL && protection_update(backups, repo, fields, NULL, NULL, &failure) != PPN_OK)
        ppn_log(PPN_LOG_WARN, "backup-protection", "result=\"%s\"", failure.text);
    json_decref(fields);
}

/* The dates are unknown until they have been read again, because this key may be able to bypass locks. */
void node_protection_added(struct node_backups *backups, const struct restic_repository *repo,
                           const json_t *answer)
{
    json_t *fields = repo->location.kind == RESTIC_FOLDER
                         ? protection_disk_fields("", NULL, repo->location.path, true)
                         : protection_fields(repo, answer);

    (void)ppn_json_put(fields, "locked_until_s", json_null());
    protection_store(backups, repo, fields);
}

void node_protection_forget(struct node_backups *backups, const struct restic_repository *repo)
{
    char name[NAME_TEXT];

    if (node_shared_get(backups->shared, name_of(repo->location.text, name)) != NULL)
        (void)!node_shared_set(backups->shared, name, NULL, NODE_SHARED_PRIVATE, NULL, NULL,
                               &(struct ppn_failure){0});
}

/* ---- reading ---- */

bool node_destination_may_delete(const struct node_backups *backups,
                                 const struct restic_repository *repo)
{
    const json_t *record = protection_record(backups, repo);

    return protection_age_ms(record, repo) == INT64_MAX ||
           !json_is_false(json_object_get(record, "may_delete"));
}

bool node_destination_lacks_permission(const struct node_backups *backups,
                                       const struct restic_repository *repo)
{
    return ppn_json_text(protection_record(backups, repo), "missing")[0] != '\0';
}

const char *node_protection_region(const struct node_backups *backups,
                                   const struct restic_repository *repo)
{
    return ppn_json_text(protection_record(backups, repo), "region");
}

int64_t node_backup_locked_until(const struct node_backups *backups, const char *location,
                                 const char id[static RESTIC_ID_TEXT])
{
    const json_t *record = record_at(backups, location);
    char start[RESTIC_LOCKED_ID + 1];
    if (json_object_get(record, "locked_until_s") == NULL)
        return 0;

    (void)ppn_text_copy(start, sizeof(start), id);
    return in_force(json_object_get(record, "locks"), start);
}

static const char *lifecycle_reason(const json_t *record)
{
    return json_is_true(json_object_get(record, "lifecycle_hidden"))
               ? "lifecycle-hidden"
               : ppn_json_text(record, "rule");
}

/* Says why a bucket is not better protected. Reasons about its locks come first. */
static const char *reason_of(const json_t *record)
{
    const char *lock = ppn_json_text(record, "default_lock");
    if (has_unproven_locks(record))
        return missing_evidence(record);
    if (in_force(record, "locked_until_s") != 0)
        return lifecycle_reason(record);

    if (json_is_true(json_object_get(record, "lock_hidden")))
        return "lock-hidden";
    if (strcmp(lock, "GOVERNANCE") == 0 &&
        !json_is_true(json_object_get(record, "governance_binds")))
        return "bypass";
    if (ppn_json_count(record, "locked_until_s") > 0 ||
        (lock[0] != '\0' && json_object_get(record, "locked_until_s") != NULL))
        return "lock-expired";

    const char *risk = ppn_json_text(record, "risk"), *missing = missing_evidence(record);
    if (missing[0] != '\0')
        return missing;
    return risk[0] != '\0' ? risk : lifecycle_reason(record);
}

static const char *note_of(const char *reason)
{
    static const struct {
        const char *reason, *note;
    } rows[] = {
        {"unversioned", "The bucket does not keep old versions, so the key can overwrite backups."},
        {"delete-versions", "The key may delete old versions (s3:DeleteObjectVersion)."},
        {"suspend-versioning", "The key may suspend versioning (s3:PutBucketVersioning)."},
        {"lifecycle", "The key may set lifecycle rules (s3:PutLifecycleConfiguration)."},
        {"policy", "The key may change the bucket's policy (s3:PutBucketPolicy)."},
        {"short-lifecycle", "A lifecycle rule deletes old versions within less than a week."},
        {"removable-policy", "The bucket's policy limits the key, but does not deny it "
                             "s3:DeleteBucketPolicy."},
        {"expiry", "A lifecycle rule expires current backups."},
        {"archive", "A lifecycle rule moves backups to an archive class."},
        {"untested", "The server rejects test requests before it checks the key's permissions."},
        {"lifecycle-hidden", "A lifecycle rule could delete backups. To check that, the key needs "
                             "s3:GetLifecycleConfiguration."},
        {"policy-hidden",
         "The key might be able to delete a bucket policy that limits it. To check "
         "that, the key needs s3:GetBucketPolicy."},
        {"bypass",
         "The key may bypass or shorten the bucket's governance locks, or change its policy."},
        {"lock-hidden", "To read the bucket's locks, the key needs s3:GetObjectRetention."},
        {"lock-expired", "Some of the data is not locked now. You can extend the locks."}};

    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
        if (strcmp(rows[i].reason, reason) == 0)
            return rows[i].note;
    return "";
}

json_t *node_protection_json(const struct node_backups *backups,
                             const struct restic_repository *repo)
{
    const json_t *record = protection_record(backups, repo);
    const char *kind = json_is_true(json_object_get(record, "offline")) ? "offline" : "deletable";
    const char *failure = ppn_json_text(record, "failure");
    if (repo->location.kind == RESTIC_S3) {
        int64_t age_ms = protection_age_ms(record, repo);
        record = age_ms != INT64_MAX ? record : NULL;
        kind = kind_of_bucket(record, age_ms);
    }

    const char *reason = reason_of(record);
    return json_pack("{s:s, s:I, s:I, s:b, s:s, s:s, s:s, s:s}", "kind", kind,
                     "locked_until_unix_ms", (json_int_t)in_force(record, "locked_until_s"),
                     "checked_unix_ms", (json_int_t)ppn_json_count(record, "checked_unix_ms"),
                     "may_delete", node_destination_may_delete(backups, repo), "reason", reason,
                     "note", note_of(reason), "missing_permission",
                     ppn_json_text(record, "missing"), "failure", failure);
}

struct node_protection_trend node_protection_trend(const struct node_backups *backups,
                                                   const struct restic_repository *repo)
{
    const json_t *record = protection_record(backups, repo);
    const char *failure = ppn_json_text(record, "failure"), *unseen = missing_evidence(record);
    bool needs_locks = json_is_true(json_object_get(record, "protected")) &&
                       (ppn_json_text(record, "risk")[0] != '\0' || unseen[0] != '\0');
    uint64_t until_s = needs_locks ? ppn_json_count(record, "locked_until_s") : 0;

    return (struct node_protection_trend){
        .note = note_of(reason_of(record)),
        .failure = failure[0] != '\0' ? failure : note_of(unseen),
        .rule = ppn_json_text(record, "rule"),
        .ends_ms = to_ms(until_s),
        .weakened_ms = (int64_t)ppn_json_count(record, "weakened_unix_ms"),
        .failing_ms = (int64_t)ppn_json_count(record, "failing_unix_ms")};
}
