// SPDX-License-Identifier: ISC
#include "services/backup/restic/restic_bucket.h"

#include "lib/base/json.h"
#include "lib/base/step.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_file.h"
#include "services/backup/restic/restic_child.h"
#include "services/backup/s3/s3_access.h"
#include "services/backup/s3/s3_address.h"
#include "services/backup/s3/s3_locks.h"

#define KNOWN_LOCKS "object-locks.json" /* in WORK/KEY: `known` of s3_locks.h */

enum { SAVE_S = 60 };

static void open_client(const struct restic_job *job, struct s3_client *client)
{
    const struct restic_repository *repo = &job->repo;

    s3_open(client,
            (struct s3_account){repo->location.text + strlen("s3:"), repo->s3_key_id,
                                repo->s3_secret, repo->ca},
            repo->s3_region);
}

/* Makes the server's message safe to show, in job->words. A provider also denies requests when an
 * account has reached a limit, so this returns whether the message says that. */
static bool explain(struct restic_job *job, const char *message)
{
    struct restic_output said = {&job->repo, job->node, message, "", ""};
    enum ppn_error error = restic_error_explain(&said, job->words, &job->failure);

    return error == PPN_ERROR_NO_SPACE || error == PPN_ERROR_REFUSED;
}

/* `permission` is NULL unless the request was denied. */
static enum ppn_error fail(struct restic_job *job, const char *permission,
                           const char message[static S3_NAME_TEXT])
{
    const char *location = job->repo.location.text;
    if (explain(job, message))
        return job->failure.code;

    if (permission == NULL)
        return ppn_fail(&job->failure, PPN_ERROR_IO, "a request to %.80s failed: %s", location,
                        job->words);
    return ppn_fail(
        &job->failure, PPN_ERROR_UNAUTHORIZED,
        "%.72s refuses access: %.70s. Give its key the permission %s, or use another key", location,
        job->words, permission);
}

/* ---- the region and the permissions ---- */

/* A server that finds the bucket in the host name looks for an object when it is asked for a listing. */
static void check_host_name(struct restic_job *job, const struct s3_client *client)
{
    char url[S3_URL_TEXT];

    if (strcmp(s3_error_code(client), "NoSuchKey") == 0 &&
        s3_move_bucket_to_path(client->account.url, url))
        (void)ppn_fail(&job->failure, PPN_ERROR_INVALID,
                       "the host name begins with the bucket; write the destination as s3:%.180s",
                       url);
}

enum ppn_error restic_bucket_open(struct restic_job *job)
{
    struct s3_client client;
    if (job->repo.location.kind != RESTIC_S3)
        return PPN_OK;

    open_client(job, &client);
    enum s3_outcome listed = s3_find_region(&client);
    if (listed == S3_DONE || listed == S3_MISSING)
        memcpy(job->repo.s3_region, client.region, sizeof(client.region));

    if (listed == S3_DENIED) {
        (void)fail(job, "s3:ListBucket", client.last.message);
    } else if (listed == S3_MISSING) {
        check_host_name(job, &client);
    } else if (listed == S3_DONE) {
        (void)ppn_json_put(job->answer, "region", json_string(client.region));
        if (s3_send(&client, (struct s3_request){"GET", .object = "config"}) == S3_DENIED)
            (void)fail(job, "s3:GetObject", client.last.message);
    }

    s3_close(&client);
    return job->failure.code;
}

/* PPN has just listed the bucket, so a restic that cannot open it has asked another host. */
enum ppn_error restic_bucket_explain(struct restic_job *job)
{
    const struct restic_repository *repo = &job->repo;
    enum ppn_error error = job->failure.code;
    char url[S3_URL_TEXT];
    if ((error != PPN_ERROR_UNREACHABLE && error != PPN_ERROR_IO) ||
        json_object_get(job->answer, "region") == NULL ||
        !s3_url_for_restic(repo->location.text + strlen("s3:"), repo->s3_region, url))
        return error;

    return ppn_fail(
        &job->failure, PPN_ERROR_UNSUPPORTED,
        "the restic on %.32s cannot open this bucket (%.60s), probably because it does not know "
        "Amazon's region %.24s. Use a bucket in an older region",
        job->node, job->words, repo->s3_region);
}

enum ppn_error restic_bucket_require(struct restic_job *job)
{
    struct s3_client client;
    job->failure = (struct ppn_failure){};
    if (job->repo.location.kind != RESTIC_S3 || json_object_get(job->answer, "region") != NULL ||
        restic_job_flag(job, "create_bucket"))
        return PPN_OK;

    open_client(job, &client);
    enum s3_outcome listed = s3_find_region(&client);
    if (listed == S3_MISSING)
        (void)ppn_fail_with(&job->failure, PPN_ERROR_REFUSED, PPN_CAUSE(NO_BUCKET),
                            "the bucket %.63s does not exist on %.80s, so check its name. A bucket "
                            "that PPN creates has no versioning or object lock",
                            client.bucket, job->repo.location.host);
    else if (listed != S3_DONE)
        (void)fail(job, NULL, client.last.message);

    s3_close(&client);
    return job->failure.code;
}

static void add_to_record(const struct restic_job *job, json_t *fields)
{
    if (json_object_get(job->answer, "protection") == NULL)
        (void)ppn_json_put(job->answer, "protection", json_object());
    (void)json_object_update_new(json_object_get(job->answer, "protection"), fields);
}

static bool check_access(struct restic_job *job, struct s3_client *client, struct s3_access *access)
{
    if (!s3_check_access(client, access))
        return false;

    add_to_record(job,
                  json_pack("{s:s, s:s, s:s, s:s, s:s, s:b, s:b, s:b, s:b, s:b}", "region",
                            client->region, "risk", access->risk, "rule", access->rule, "missing",
                            access->missing, "default_lock", access->default_lock, "may_delete",
                            access->may_delete, "governance_binds", access->governance_binds,
                            "lock_hidden", access->lock_hidden, "lifecycle_hidden",
                            access->lifecycle_hidden, "policy_hidden", access->policy_hidden));
    return true;
}

enum ppn_error restic_bucket_check(struct restic_job *job)
{
    struct s3_client client;
    struct s3_access access;
    job->failure = (struct ppn_failure){0};
    if (job->repo.location.kind != RESTIC_S3 || json_object_get(job->answer, "region") == NULL ||
        json_object_get(job->answer, "protection") != NULL || restic_job_flag(job, "checked"))
        return PPN_OK;

    open_client(job, &client);
    if (check_access(job, &client, &access) && access.missing[0] != '\0' &&
        restic_job_flag(job, "writes"))
        (void)fail(job, access.missing, access.refusal);

    s3_close(&client);
    return job->failure.code;
}

/* ---- the locks ---- */

struct scan {
    struct restic_job *job;
    struct s3_locks locks;
    struct ppn_instant save_at;
};

/* Whether a governance lock protects an object depends on the key, so the cached dates are valid
 * only while `governance_binds` stays the same. */
static json_t *load_known(bool governance_binds)
{
    json_auto_t *file = json_load_file(KNOWN_LOCKS, 0, NULL);
    json_t *known = json_object_get(file, governance_binds ? "all" : "compliance");

    return json_is_object(known) ? json_incref(known) : json_object();
}

/* The file is only a cache, so a failure costs nothing but time. */
static void save_known(struct scan *scan)
{
    const struct s3_locks *locks = &scan->locks;
    json_auto_t *file =
        json_pack("{s:O}", locks->governance_binds ? "all" : "compliance", locks->known);
    char *text = json_dumps(file, JSON_COMPACT);

    if (text != NULL && strlen(text) < restic_spare_bytes(scan->job, PPN_WORK_UPLOAD))
        (void)!os_file_replace(KNOWN_LOCKS, ppn_slice(text, strlen(text)), 0600, NULL);
    free(text);
    scan->save_at = ppn_after(os_clock_monotonic(), ppn_seconds(SAVE_S));
}

static void on_progress(void *context, size_t done, size_t total)
{
    struct scan *scan = context;

    restic_progress(done, total);
    if (ppn_due(scan->save_at, os_clock_monotonic()))
        save_known(scan);
}

/* If an earlier scan found a later date for a backup, the backup keeps that date for as long as the
 * essential objects are locked. */
static json_t *dates_of_backups(const struct s3_locks *locks, const json_t *earlier)
{
    json_t *dates = json_object();

    for (size_t i = 0; i < json_array_size(locks->snapshots) && i < RESTIC_LOCKED_MAX; i++) {
        char id[RESTIC_LOCKED_ID + 1];
        (void)ppn_text_copy(id, sizeof(id), json_string_value(json_array_get(locks->snapshots, i)));

        int64_t until_s = (int64_t)ppn_json_count(earlier, id);
        until_s = until_s > locks->earliest_s ? until_s : locks->earliest_s;
        until_s = until_s < locks->essential_s ? until_s : locks->essential_s;
        if (until_s > locks->now_s)
            (void)ppn_json_put(dates, id, json_integer(until_s));
    }
    return dates;
}

static void scan_locks(struct restic_job *job, struct s3_client *client, const json_t *permissions)
{
    const json_t *record = json_object_get(job->order, "record");
    bool binds = json_is_true(json_object_get(permissions, "governance_binds"));
    bool weaker = !binds && json_is_true(json_object_get(record, "locks_with_governance"));
    json_auto_t *known = load_known(binds);
    json_auto_t *snapshots = json_array();
    struct scan scan = {.job = job,
                        .save_at = ppn_after(os_clock_monotonic(), ppn_seconds(SAVE_S)),
                        .locks = {.client = client,
                                  .known = known,
                                  .progress = on_progress,
                                  .context = &scan,
                                  .now_s = os_clock_wall().unix_ms / 1000,
                                  .extend_to_s = (int64_t)ppn_json_count(job->order, "extend_to_s"),
                                  .default_lock = ppn_json_text(permissions, "default_lock"),
                                  .snapshots = snapshots,
                                  .governance_binds = binds}};

    enum s3_outcome outcome = s3_read_locks(&scan.locks);
    save_known(&scan);
    if (outcome == S3_MISSING)
        (void)ppn_fail(&job->failure, PPN_ERROR_NOT_FOUND, "%s has no repository",
                       job->repo.location.text);
    else if (outcome != S3_DONE)
        (void)fail(job, outcome == S3_DENIED ? scan.locks.missing : NULL, client->last.message);
    if (outcome != S3_DONE)
        return;

    json_t *dates = dates_of_backups(&scan.locks, weaker ? NULL : json_object_get(record, "locks"));
    add_to_record(job,
                  json_pack("{s:I, s:o, s:b}", "locked_until_s", (json_int_t)scan.locks.earliest_s,
                            "locks", dates, "locks_with_governance", binds));
    (void)ppn_json_put(job->answer, "extended", json_integer((json_int_t)scan.locks.extended));
}

/* Locks that cannot be read, or that the key can bypass, would cost money and prove nothing. */
static enum ppn_error check_extension(struct restic_job *job, struct s3_client *client,
                                      const struct s3_access *access)
{
    const char *location = job->repo.location.text;
    if (strcmp(access->risk, "unversioned") == 0)
        return ppn_fail(&job->failure, PPN_ERROR_REFUSED,
                        "%s has no object lock. Back up to a bucket that was created with it",
                        location);
    if (strcmp(access->default_lock, S3_GOVERNANCE) == 0 && !access->governance_binds)
        return ppn_fail(&job->failure, PPN_ERROR_REFUSED,
                        "the key of %.100s may bypass its locks. Remove its permission "
                        "s3:BypassGovernanceRetention, or use a bucket in compliance mode",
                        location);

    if (s3_send(client, (struct s3_request){"GET", "config", .query = "retention="}) == S3_DENIED)
        return fail(job, "s3:GetObjectRetention", client->last.message);
    return PPN_OK;
}

enum ppn_error restic_job_protection(struct restic_job *job)
{
    const json_t *permissions = json_object_get(job->order, "record");
    bool extends = ppn_json_count(job->order, "extend_to_s") > 0;
    bool checks = extends || restic_job_flag(job, "check");
    struct s3_client client;
    struct s3_access access;
    if (job->repo.location.kind != RESTIC_S3 || (checks && restic_bucket_open(job) != PPN_OK))
        return job->failure.code;

    open_client(job, &client);
    if (checks && !check_access(job, &client, &access))
        (void)fail(job, NULL, client.last.message);
    else if (checks)
        permissions = json_object_get(job->answer, "protection");

    if (job->failure.code == PPN_OK &&
        (!extends || check_extension(job, &client, &access) == PPN_OK))
        scan_locks(job, &client, permissions);

    s3_close(&client);
    return job->failure.code;
}
