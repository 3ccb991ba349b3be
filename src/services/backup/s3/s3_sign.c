// SPDX-License-Identifier: ISC
#include "services/backup/s3/s3_sign.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define ALGORITHM "AWS4-HMAC-SHA256"

enum { DATE_DIGITS = 8, NAMES_TEXT = 256, SCOPE_TEXT = 128, TO_SIGN_TEXT = 256 };

void s3_digest(const char *text, char digest[static S3_DIGEST_TEXT])
{
    uint8_t bytes[crypto_hash_sha256_BYTES];

    (void)crypto_hash_sha256(bytes, (const uint8_t *)text, strlen(text));
    (void)sodium_bin2hex(digest, S3_DIGEST_TEXT, bytes, sizeof(bytes));
}

void s3_stamp(int64_t unix_s, char stamp[static S3_STAMP_TEXT])
{
    time_t seconds = (time_t)unix_s;
    struct tm parts;

    if (gmtime_r(&seconds, &parts) == NULL ||
        strftime(stamp, S3_STAMP_TEXT, "%Y%m%dT%H%M%SZ", &parts) == 0)
        stamp[0] = '\0';
}

/* Hashes the canonical request, and lists the names of its headers. */
static bool digest_request(const struct s3_signing *request, char names[static NAMES_TEXT],
                           char digest[static S3_DIGEST_TEXT])
{
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);
    if (out == NULL)
        return false;

    names[0] = '\0';
    (void)fprintf(out, "%s\n%s\n%s\n", request->method, request->path, request->query);
    for (const struct s3_header *at = request->headers; at < request->headers + S3_SIGNED_MAX;
         at++) {
        size_t used = strlen(names);
        if (at->value == NULL)
            continue;
        (void)fprintf(out, "%s:%s\n", at->name, at->value);
        (void)snprintf(names + used, NAMES_TEXT - used, "%s%s", used > 0 ? ";" : "", at->name);
    }
    (void)fprintf(out, "\n%s\n%s", names, request->body_digest);

    bool written = fclose(out) == 0;
    if (written)
        s3_digest(text, digest);
    free(text);
    return written;
}

/* `mac` may be the same as `key`. */
static void hmac(const void *key, size_t key_size, const char *text,
                 uint8_t mac[static crypto_auth_hmacsha256_BYTES])
{
    crypto_auth_hmacsha256_state state;

    (void)crypto_auth_hmacsha256_init(&state, key, key_size);
    (void)crypto_auth_hmacsha256_update(&state, (const uint8_t *)text, strlen(text));
    (void)crypto_auth_hmacsha256_final(&state, mac);
}

char *s3_sign(const struct s3_signing *request)
{
    char names[NAMES_TEXT], digest[S3_DIGEST_TEXT], date[DATE_DIGITS + 1], scope[SCOPE_TEXT];
    char to_sign[TO_SIGN_TEXT], signature[S3_DIGEST_TEXT], *secret, *header;
    uint8_t mac[crypto_auth_hmacsha256_BYTES];
    if (!digest_request(request, names, digest) || asprintf(&secret, "AWS4%s", request->secret) < 0)
        return NULL;

    (void)snprintf(date, sizeof(date), "%.*s", DATE_DIGITS, request->stamp);
    (void)snprintf(scope, sizeof(scope), "%s/%s/s3/aws4_request", date, request->region);
    (void)snprintf(to_sign, sizeof(to_sign), ALGORITHM "\n%s\n%s\n%s", request->stamp, scope,
                   digest);

    const char *const chain[] = {request->region, "s3", "aws4_request", to_sign};
    hmac(secret, strlen(secret), date, mac);
    for (size_t i = 0; i < sizeof(chain) / sizeof(chain[0]); i++)
        hmac(mac, sizeof(mac), chain[i], mac);
    sodium_memzero(secret, strlen(secret));
    free(secret);

    (void)sodium_bin2hex(signature, sizeof(signature), mac, sizeof(mac));
    return asprintf(&header, ALGORITHM " Credential=%s/%s, SignedHeaders=%s, Signature=%s",
                    request->key_id, scope, names, signature) >= 0
               ? header
               : NULL;
}
