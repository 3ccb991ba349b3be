// SPDX-License-Identifier: ISC
#include "services/backup/s3/s3_locks.h"

#include <string.h>

#include "lib/base/error.h"
#include "lib/base/json.h"
#include "lib/input/text.h"

#define ESCROW    "ppn-recovery-"
#define SNAPSHOTS "snapshots/"
#define HEX       "0123456789abcdef"

enum { ID_DIGITS = 64 };

static bool skip(const char **at, const char *prefix)
{
    bool found = strncmp(*at, prefix, strlen(prefix)) == 0;
    *at += found ? strlen(prefix) : 0;
    return found;
}

bool s3_is_repository_object(const char *name)
{
    if (skip(&name, ESCROW)) {
        name += strspn(name, INPUT_DIGITS);
        if (!skip(&name, "/"))
            return false;
    }

    if (skip(&name, "data/")) {
        name += strspn(name, HEX);
        if (!skip(&name, "/"))
            return false;
    } else if (!skip(&name, SNAPSHOTS) && !skip(&name, "index/") && !skip(&name, "keys/")) {
        return strcmp(name, "config") == 0;
    }
    return strspn(name, HEX) == ID_DIGITS && name[ID_DIGITS] == '\0';
}

static bool is_essential(const char *name)
{
    return strcmp(name, "config") == 0 || skip(&name, "keys/") || skip(&name, ESCROW);
}

static int64_t binding_until(const struct s3_locks *locks, const struct s3_lock *lock)
{
    return strcmp(lock->mode, S3_COMPLIANCE) == 0 ||
                   (strcmp(lock->mode, S3_GOVERNANCE) == 0 && locks->governance_binds)
               ? lock->until_s
               : 0;
}

/* A lock that is in force keeps its mode. Any other object gets the bucket's default mode, or the
 * stricter mode if there is no default. */
static enum s3_outcome extend(struct s3_locks *locks, const char *name, struct s3_lock *lock)
{
    const char *mode = lock->until_s > locks->now_s ? lock->mode : locks->default_lock;
    struct s3_lock longer = {.until_s = locks->extend_to_s, .mode = S3_COMPLIANCE};
    if (strcmp(mode, S3_GOVERNANCE) == 0)
        (void)ppn_text_copy(longer.mode, sizeof(longer.mode), mode);

    locks->missing = "s3:PutObjectRetention";
    if (s3_set_lock(locks->client, name, &longer, 0) == S3_DONE) {
        *lock = longer;
        locks->extended++;
    }
    return locks->client->last.outcome;
}

static enum s3_outcome visit(struct s3_locks *locks, const char *name)
{
    int64_t known_s = (int64_t)ppn_json_count(locks->known, name);
    bool essential = is_essential(name);
    if (!essential && known_s >= locks->earliest_s && known_s >= locks->extend_to_s)
        return S3_DONE;

    locks->missing = "s3:GetObject";
    enum s3_outcome outcome = s3_send(locks->client, (struct s3_request){"HEAD", .object = name});
    struct s3_lock lock = locks->client->last.lock;
    if (outcome == S3_DONE && lock.until_s < locks->extend_to_s)
        outcome = extend(locks, name, &lock);
    if (outcome != S3_DONE)
        return outcome;

    int64_t until_s = binding_until(locks, &lock);
    (void)ppn_json_put(locks->known, name, json_integer(until_s));
    if (until_s < locks->earliest_s)
        locks->earliest_s = until_s;
    if (essential && until_s < locks->essential_s)
        locks->essential_s = until_s;
    return S3_DONE;
}

/* A backup writes its snapshot last, so a listing in this order contains everything that its
 * snapshots need. */
static enum s3_outcome list_objects(struct s3_locks *locks, json_t *names)
{
    static const char *const prefixes[] = {SNAPSHOTS, "keys/", ESCROW, "index/", "data/"};
    enum s3_outcome outcome = S3_DONE;

    locks->missing = "s3:ListBucket";
    for (size_t i = 0; outcome == S3_DONE && i < sizeof(prefixes) / sizeof(prefixes[0]); i++)
        outcome = s3_list(locks->client, prefixes[i], names);
    return outcome;
}

/* Drops the objects that are gone, so that the table does not grow forever. */
static void keep_listed(json_t *known, const json_t *names)
{
    json_auto_t *listed = json_object();

    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *name = json_string_value(json_array_get(names, i));
        (void)json_object_set(listed, name, json_object_get(known, name));
    }
    (void)json_object_clear(known);
    (void)json_object_update(known, listed);
}

enum s3_outcome s3_read_locks(struct s3_locks *locks)
{
    json_auto_t *names = json_array();

    locks->earliest_s = locks->essential_s = INT64_MAX;
    enum s3_outcome outcome = visit(locks, "config");
    if (outcome != S3_DONE || locks->essential_s <= locks->now_s)
        return outcome;
    outcome = list_objects(locks, names);
    if (outcome != S3_DONE)
        return outcome;

    keep_listed(locks->known, names);
    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *name = json_string_value(json_array_get(names, i));
        if (!s3_is_repository_object(name))
            continue;

        /* Retention may have deleted the object since it was listed. */
        outcome = visit(locks, name);
        if (outcome != S3_DONE && outcome != S3_MISSING)
            return outcome;
        if (outcome == S3_DONE && skip(&name, SNAPSHOTS))
            (void)json_array_append_new(locks->snapshots, json_string(name));
        locks->progress(locks->context, i + 1, json_array_size(names));
    }
    return S3_DONE;
}
