// SPDX-License-Identifier: ISC
#pragma once

/* Signed S3 requests, for the few calls that neither restic nor rclone can make. They block, so only
 * ppn-backup makes them. Redirects are never followed. */

#include <jansson.h>
#include <stdint.h>

#include "lib/base/name.h"

#define S3_COMPLIANCE "COMPLIANCE"
#define S3_GOVERNANCE "GOVERNANCE"

enum { S3_NAME_TEXT = 256, S3_VERSION_TEXT = 1032, S3_MODE_TEXT = 16 };

enum s3_outcome {
    S3_FAILED,      /* no answer, or one that says nothing about the request, such as a bad key */
    S3_DONE,        /* any status 2xx */
    S3_DENIED,      /* the key does not have the permission */
    S3_UNSUPPORTED, /* the server does not support the call */
    S3_MISSING,     /* the bucket or the object does not exist */
    S3_REJECTED     /* the request is invalid, or conflicts with a lock */
};

struct s3_lock {
    int64_t until_s;
    char mode[S3_MODE_TEXT]; /* "" without a lock, or if the key may not read it */
};

struct s3_response {
    json_t *elements; /* see s3_xml.h; NULL if the body is not XML */
    struct s3_lock lock;
    char version[S3_VERSION_TEXT]; /* "" in a bucket without versioning */
    /* why the request failed. It is untrusted, and could echo a secret */
    char message[S3_NAME_TEXT];
    enum s3_outcome outcome;
    uint32_t delete_marker; /* 1 if a deletion only hid the object */
};

struct s3_account {
    const char *url; /* http[s]://HOST[:PORT]/BUCKET[/FOLDER], in which nothing needs escaping */
    const char *key_id, *secret;
    const char *ca; /* PEM, trusted in addition to the system's authorities; or "" */
};

struct s3_client {
    struct s3_account account;
    void *curl;
    char *body; /* the body of the last response */
    size_t body_size;
    struct s3_response last;
    char bucket[S3_NAME_TEXT];     /* the bucket's name */
    char folder[S3_NAME_TEXT];     /* "", or with a slash at its end */
    char region[PPN_NAME_MAX + 1]; /* "" while unknown. The server may correct it at any request */
};

enum s3_option { S3_BYPASS_GOVERNANCE = 1, S3_WRONG_DIGEST = 2, S3_UNSIGNED = 4 };

struct s3_request {
    const char *method;
    const char *object; /* relative to the folder, and needs no escaping; NULL for the bucket */
    /* May be NULL. It must be sorted and escaped, with "=" after each name, because it is signed
     * as it is. */
    const char *query;
    const char *body; /* the body of a PUT */
    uint64_t options;
};

/* The account's texts must stay valid. `region` may be "". */
void s3_open(struct s3_client *client, struct s3_account account, const char *region);
void s3_close(struct s3_client *client);

/* Repeats the request after a transient failure. The response is in client->last. */
enum s3_outcome s3_send(struct s3_client *client, struct s3_request request);
/* The error code of the last response, such as "NoSuchKey", or "". */
const char *s3_error_code(const struct s3_client *client);
/* Deletes one version of an object permanently, bypassing a governance lock if `options` say so. */
enum s3_outcome s3_delete_version(struct s3_client *client, const char *object, uint64_t options,
                                  const char *version);
enum s3_outcome s3_set_lock(struct s3_client *client, const char *object,
                            const struct s3_lock *lock, uint64_t options);
/* Appends the names of the objects that begin with `prefix` to `names`, all relative to the folder. */
enum s3_outcome s3_list(struct s3_client *client, const char *prefix, json_t *names);

/* Finds a region that the server accepts, and returns the outcome of a listing with it. A region
 * that was given to s3_open stays unless the server asks for another. */
enum s3_outcome s3_find_region(struct s3_client *client);
