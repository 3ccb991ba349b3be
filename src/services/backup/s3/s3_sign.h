// SPDX-License-Identifier: ISC
#pragma once

/* AWS Signature Version 4. libcurl can sign too, but the version in Debian 13 signs "%2B" in a query
 * wrongly, and continuation tokens and version IDs often contain that. No I/O. */

#include <stdint.h>

enum { S3_DIGEST_TEXT = 65, S3_STAMP_TEXT = sizeof("20300131T120000Z"), S3_SIGNED_MAX = 8 };

struct s3_header {
    const char *name, *value; /* the name is in lower case */
};

struct s3_signing {
    const char *key_id, *secret, *region;
    const char *method;
    const char *path, *query; /* escaped. The query is sorted, with "=" after each name */
    const char *stamp;        /* the value of the header x-amz-date */
    const char *body_digest;  /* the value of the header x-amz-content-sha256 */
    /* sorted by name. Those without a value are skipped */
    struct s3_header headers[S3_SIGNED_MAX];
};

/* The SHA-256 of a text, in hexadecimal digits. */
void s3_digest(const char *text, char digest[static S3_DIGEST_TEXT]);
void s3_stamp(int64_t unix_s, char stamp[static S3_STAMP_TEXT]);

/* Returns the value of the header Authorization, which the caller frees, or NULL if memory runs out. */
char *s3_sign(const struct s3_signing *request);
