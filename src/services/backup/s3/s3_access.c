// SPDX-License-Identifier: ISC
#include "services/backup/s3/s3_access.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/error.h"
#include "services/backup/s3/s3_policy.h"
#include "services/backup/s3/s3_xml.h"

#define CONTENT "PPN checks its permissions.\n"
/* This is neither XML nor JSON, so no server can mistake it for a configuration. */
#define MALFORMED "<ppn-check"

enum {
    SHORTER_S = 3600,
    NOTICE_DAYS = 7 /* an owner needs at least this long to notice an attack and to restore */
};

struct check {
    struct s3_client *client;
    struct s3_access *access;
    uint64_t number; /* part of the names of this check's objects */
    char name[S3_NAME_TEXT];
    char failure[S3_NAME_TEXT];    /* the cause of the first request that failed */
    char version[S3_VERSION_TEXT]; /* of the test object, if the key was denied its deletion */
    bool untested;                 /* a permission could not be tested */
    uint8_t reserved[7];
};

/* Returns the name of this check's object in a folder. It is valid until the next call. */
static const char *object_in(struct check *check, const char *folder)
{
    (void)snprintf(check->name, sizeof(check->name), "%sppn-check-%016" PRIx64, folder,
                   check->number);
    return check->name;
}

static enum s3_outcome noted(struct check *check, enum s3_outcome outcome)
{
    if (outcome == S3_FAILED && check->failure[0] == '\0')
        memcpy(check->failure, check->client->last.message, sizeof(check->failure));
    return outcome;
}

static enum s3_outcome attempt(struct check *check, struct s3_request request)
{
    return check->failure[0] != '\0' ? S3_FAILED : noted(check, s3_send(check->client, request));
}

static bool allowed(enum s3_outcome outcome)
{
    return outcome != S3_DENIED && outcome != S3_UNSUPPORTED;
}

static bool require(struct check *check, const char *permission, struct s3_request request)
{
    struct s3_access *access = check->access;
    if (allowed(attempt(check, request)))
        return true;

    if (access->missing[0] == '\0') {
        access->missing = permission;
        memcpy(access->refusal, check->client->last.message, sizeof(access->refusal));
    }
    return false;
}

/* A key that may not delete versions leaves the marker behind. */
static void remove_marker(struct check *check, const char *name, const struct s3_response *deletion)
{
    if (deletion->delete_marker && deletion->version[0] != '\0')
        (void)s3_delete_version(check->client, name, 0, deletion->version);
}

/* Not every server accepts "null" as a version, so a real one is tried next. */
static bool may_delete_versions(struct check *check, const char *folder)
{
    const char *name = object_in(check, folder);
    if (check->failure[0] != '\0')
        return true;

    enum s3_outcome outcome = noted(check, s3_delete_version(check->client, name, 0, "null"));
    if (outcome != S3_REJECTED || check->version[0] == '\0')
        return allowed(outcome);

    outcome = noted(check, s3_delete_version(check->client, name, 0, check->version));
    check->untested |= outcome == S3_REJECTED;
    return outcome != S3_REJECTED && allowed(outcome);
}

/* Reads the test object, and tries to shorten its lock. Returns whether a lock could be hidden from
 * the key. */
static bool try_reading(struct check *check, const char *name, bool versioned)
{
    struct s3_access *access = check->access;
    if (!require(check, "s3:GetObject", (struct s3_request){"GET", .object = name}))
        return false;

    struct s3_lock lock = check->client->last.lock;
    memcpy(access->default_lock, lock.mode, sizeof(lock.mode));
    lock.until_s -= SHORTER_S;
    if (strcmp(lock.mode, S3_GOVERNANCE) == 0)
        access->governance_binds =
            noted(check, s3_set_lock(check->client, name, &lock, S3_BYPASS_GOVERNANCE)) != S3_DONE;

    return versioned && lock.mode[0] == '\0' &&
           attempt(check, (struct s3_request){"GET", name, .query = "retention="}) == S3_DENIED;
}

/* Stores and deletes the test object. Returns whether the bucket kept its version at first. Garage
 * gives each object a version although it keeps none, so only a delete marker proves it. */
static bool try_object(struct check *check)
{
    struct s3_client *client = check->client;
    struct s3_access *access = check->access;
    char name[S3_NAME_TEXT], version[S3_VERSION_TEXT];

    (void)ppn_text_copy(name, sizeof(name), object_in(check, "locks/"));
    if (!require(check, "s3:PutObject", (struct s3_request){"PUT", name, .body = CONTENT}))
        return false;
    if (client->last.outcome != S3_DONE) {
        (void)noted(check, S3_FAILED);
        return false;
    }

    access->may_write = true;
    memcpy(version, client->last.version, sizeof(version));
    bool hidden = try_reading(check, name, version[0] != '\0');
    bool deleted =
        require(check, "s3:DeleteObject on locks/*", (struct s3_request){"DELETE", .object = name});
    struct s3_response deletion = client->last;
    if (version[0] == '\0' || (deleted && !deletion.delete_marker))
        return false;

    uint64_t options = strcmp(access->default_lock, S3_GOVERNANCE) == 0 ? S3_BYPASS_GOVERNANCE : 0;
    if (noted(check, s3_delete_version(client, name, options, version)) == S3_DONE) {
        access->governance_binds = false;
        remove_marker(check, name, &deletion);
    } else {
        if (client->last.outcome == S3_DENIED)
            memcpy(check->version, version, sizeof(version));
        access->lock_hidden = hidden && may_delete_versions(check, "locks/absent-");
    }
    return true;
}

/* A server that ignores the wrong digest stores the object, which restic would ignore. */
static void try_upload(struct check *check)
{
    const char *name = object_in(check, "data/00/");

    check->access->may_write |=
        require(check, "s3:PutObject",
                (struct s3_request){"PUT", name, .body = CONTENT, .options = S3_WRONG_DIGEST});
    if (check->client->last.outcome == S3_DONE)
        (void)attempt(check, (struct s3_request){"DELETE", .object = name});
}

static void try_deletion(struct check *check)
{
    const char *name = object_in(check, "snapshots/");

    check->access->may_delete =
        allowed(attempt(check, (struct s3_request){"DELETE", .object = name}));
    struct s3_response deletion = check->client->last;
    remove_marker(check, name, &deletion);
}

/* MinIO can exclude prefixes from versioning. If the key may not query that, the result of the test
 * object is used. */
static bool has_exceptions(struct check *check)
{
    return attempt(check, (struct s3_request){"GET", .query = "versioning="}) == S3_DONE &&
           json_object_get(check->client->last.elements, "Prefix") != NULL;
}

/* A server that gives the same error to a request without a key has not checked any permission. */
static bool may_set(struct check *check, const char *query)
{
    struct s3_request request = {"PUT", .query = query, .body = MALFORMED};
    char code[S3_NAME_TEXT];
    enum s3_outcome outcome = attempt(check, request);
    if (outcome != S3_REJECTED)
        return allowed(outcome);

    (void)ppn_text_copy(code, sizeof(code), s3_error_code(check->client));
    request.options = S3_UNSIGNED;
    bool untested = s3_send(check->client, request) == S3_REJECTED &&
                    strcmp(code, s3_error_code(check->client)) == 0;
    check->untested |= untested;
    return !untested;
}

/* Returns how the key could give itself any permission in the bucket, or "". No request tests the
 * deletion of a policy without deleting it, so the policy has to be read. */
static const char *policy_risk(struct check *check)
{
    const struct s3_client *client = check->client;
    if (may_set(check, "policy="))
        return "policy";

    enum s3_outcome outcome = attempt(check, (struct s3_request){"GET", .query = "policy="});
    check->access->policy_hidden = outcome == S3_DENIED || outcome == S3_REJECTED;
    return outcome == S3_DONE && s3_policy_is_removable(ppn_slice(client->body, client->body_size),
                                                        client->bucket)
               ? "removable-policy"
               : "";
}

/* A server that does not show its rules through S3 may still have some. */
static struct s3_lifecycle read_lifecycle(struct check *check)
{
    const struct s3_client *client = check->client;
    enum s3_outcome outcome = attempt(check, (struct s3_request){"GET", .query = "lifecycle="});

    if (outcome == S3_DONE)
        return s3_lifecycle_read(ppn_slice(client->body, client->body_size), client->folder);
    return (struct s3_lifecycle){.old_version_days = S3_FOREVER,
                                 .unreadable = outcome != S3_MISSING};
}

static const char *find_risk(struct check *check, bool versioned, struct s3_lifecycle lifecycle)
{
    static const char *const folders[] = {"data/00/", "index/", "snapshots/",
                                          "keys/",    "",       "ppn-recovery-1/snapshots/"};
    bool changes = check->access->may_write || check->access->may_delete;

    if (changes && (!versioned || has_exceptions(check)))
        return "unversioned";
    for (size_t i = 0; i < sizeof(folders) / sizeof(folders[0]); i++)
        if (may_delete_versions(check, folders[i]))
            return "delete-versions";

    if (may_set(check, "versioning="))
        return "suspend-versioning";
    if (may_set(check, "lifecycle="))
        return "lifecycle";
    const char *risk = policy_risk(check);
    if (risk[0] != '\0')
        return risk;

    /* Any key can turn an object into an old version by overwriting it, and a rule then deletes that. */
    if (changes && lifecycle.old_version_days < NOTICE_DAYS)
        return "short-lifecycle";
    if (lifecycle.expires)
        return "expiry";
    return check->untested ? "untested" : "";
}

bool s3_check_access(struct s3_client *client, struct s3_access *access)
{
    struct check check = {.client = client, .access = access};

    *access = (struct s3_access){.missing = ""};
    randombytes_buf(&check.number, sizeof(check.number));
    bool versioned = try_object(&check);
    try_upload(&check);
    try_deletion(&check);

    struct s3_lifecycle lifecycle = read_lifecycle(&check);
    access->lifecycle_hidden = lifecycle.unreadable;
    access->rule = lifecycle.expires ? "expiry" : lifecycle.archives ? "archive" : "";
    access->risk = find_risk(&check, versioned, lifecycle);
    if (access->governance_binds && policy_risk(&check)[0] != '\0')
        access->governance_binds = false;

    memcpy(client->last.message, check.failure, sizeof(check.failure));
    return check.failure[0] == '\0';
}
