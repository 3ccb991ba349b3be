// SPDX-License-Identifier: ISC
#include "services/backup/s3/s3_policy.h"

#include <fnmatch.h>
#include <stdio.h>

#include "lib/base/json.h"

enum { ARN_TEXT = 320, STATEMENTS_MAX = 1024 /* a policy of 20 KB has far fewer */ };

/* A policy may have a single value wherever it may have a list. */
static size_t count_of(const json_t *values)
{
    return json_is_array(values) ? json_array_size(values) : values != NULL;
}

static const json_t *item_of(const json_t *values, size_t index)
{
    return json_is_array(values) ? json_array_get(values, index) : values;
}

static bool matches(const json_t *patterns, const char *name, int flags)
{
    for (size_t i = 0; i < count_of(patterns); i++) {
        const char *pattern = json_string_value(item_of(patterns, i));
        if (pattern != NULL && strchr(pattern, '[') == NULL &&
            fnmatch(pattern, name, flags | FNM_NOESCAPE) == 0)
            return true;
    }
    return false;
}

static bool denies(const json_t *statement, const char *action)
{
    const json_t *exceptions = json_object_get(statement, "NotAction");

    return strcmp(ppn_json_text(statement, "Effect"), "Deny") == 0 &&
           (exceptions != NULL
                ? !matches(exceptions, action, FNM_CASEFOLD)
                : matches(json_object_get(statement, "Action"), action, FNM_CASEFOLD));
}

static bool has_resource(const json_t *statement, const char *arn)
{
    const json_t *exceptions = json_object_get(statement, "NotResource");

    return exceptions != NULL ? !matches(exceptions, arn, 0)
                              : matches(json_object_get(statement, "Resource"), arn, 0);
}

static bool protects_backups(const json_t *statement)
{
    static const char *const actions[] = {"s3:DeleteObject",        "s3:DeleteObjectVersion",
                                          "s3:PutBucketVersioning", "s3:PutLifecycleConfiguration",
                                          "s3:PutBucketPolicy",     "s3:BypassGovernanceRetention"};

    for (size_t i = 0; i < sizeof(actions) / sizeof(actions[0]); i++)
        if (denies(statement, actions[i]))
            return true;
    return false;
}

static bool has_same(const json_t *guard, const json_t *limit, const char *field)
{
    return json_equal(json_object_get(guard, field), json_object_get(limit, field));
}

static bool is_everyone(const json_t *principal)
{
    const json_t *names = json_is_object(principal) ? json_object_get(principal, "AWS") : principal;

    for (size_t i = 0; i < count_of(names); i++)
        if (json_is_string(item_of(names, i)) &&
            strcmp(json_string_value(item_of(names, i)), "*") == 0)
            return true;
    return false;
}

/* Whether `guard` applies to every request that `limit` applies to. */
static bool covers(const json_t *guard, const json_t *limit)
{
    return (is_everyone(json_object_get(guard, "Principal")) ||
            has_same(guard, limit, "Principal") || has_same(guard, limit, "NotPrincipal")) &&
           (json_object_get(guard, "Condition") == NULL || has_same(guard, limit, "Condition"));
}

static bool is_guarded(const json_t *statements, const char *arn, const json_t *limit)
{
    for (size_t i = 0; i < count_of(statements); i++) {
        const json_t *guard = item_of(statements, i);
        if (denies(guard, "s3:DeleteBucketPolicy") && has_resource(guard, arn) &&
            covers(guard, limit))
            return true;
    }
    return false;
}

bool s3_policy_is_removable(struct ppn_slice policy, const char *bucket)
{
    json_auto_t *document = json_loadb((const char *)policy.data, policy.size, 0, NULL);
    const json_t *statements = json_object_get(document, "Statement");
    char arn[ARN_TEXT];
    if (statements == NULL || count_of(statements) > STATEMENTS_MAX)
        return true;

    (void)snprintf(arn, sizeof(arn), "arn:aws:s3:::%s", bucket);
    for (size_t i = 0; i < count_of(statements); i++)
        if (protects_backups(item_of(statements, i)) &&
            !is_guarded(statements, arn, item_of(statements, i)))
            return true;
    return false;
}
