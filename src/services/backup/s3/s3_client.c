// SPDX-License-Identifier: ISC
#include "services/backup/s3/s3_client.h"

#include <curl/curl.h>
#include <openssl/evp.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/input/text.h"
#include "lib/os/os_clock.h"
#include "services/backup/s3/s3_address.h"
#include "services/backup/s3/s3_sign.h"
#include "services/backup/s3/s3_xml.h"

#define DEFAULT_REGION "us-east-1"

enum {
    TRIES = 3,
    CONNECT_S = 15,
    REQUEST_S = 60,
    LINE_TEXT = 256,
    MD5_BYTES = 16,
    OBJECTS_MAX = 4 * 1024 * 1024,
    PAGES_MAX = 64 * 1024
};

static bool take_region(struct s3_client *client, const char *region)
{
    return region[0] != '\0' && strlen(region) < sizeof(client->region) &&
           input_only(input_string(region), INPUT_LETTERS INPUT_DIGITS "-_.") &&
           strcmp(region, client->region) != 0 &&
           ppn_text_copy(client->region, sizeof(client->region), region);
}

void s3_open(struct s3_client *client, struct s3_account account, const char *region)
{
    const char *host = strchrnul(account.url, '/') + strlen("//");
    const char *bucket = strchrnul(host, '/') + 1, *folder = strchrnul(bucket, '/');

    *client = (struct s3_client){.account = account, .curl = curl_easy_init()};
    (void)snprintf(client->bucket, sizeof(client->bucket), "%.*s", (int)(folder - bucket), bucket);
    if (*folder != '\0')
        (void)snprintf(client->folder, sizeof(client->folder), "%s/", folder + 1);
    (void)take_region(client, region);
}

void s3_close(struct s3_client *client)
{
    json_decref(client->last.elements);
    free(client->body);
    curl_easy_cleanup(client->curl);
}

/* ---- one request ---- */

/* Frees the list and returns NULL if memory runs out, or if the value would end its line. */
static struct curl_slist *add_header(struct curl_slist *headers, struct s3_header header)
{
    struct curl_slist *longer = NULL;
    char *line;

    if (headers != NULL && header.value != NULL && strpbrk(header.value, "\r\n") == NULL &&
        asprintf(&line, "%s: %s", header.name, header.value) >= 0) {
        longer = curl_slist_append(headers, line);
        free(line);
    }
    if (longer == NULL)
        curl_slist_free_all(headers);
    return longer;
}

/* Returns NULL for a request without a body. */
static const char *md5_of(const struct s3_request *request, char text[static LINE_TEXT])
{
    uint8_t md5[MD5_BYTES] = {};
    if (request->body == NULL)
        return NULL;

    if (!(request->options & S3_WRONG_DIGEST))
        (void)EVP_Digest(request->body, strlen(request->body), md5, NULL, EVP_md5(), NULL);
    return sodium_bin2base64(text, LINE_TEXT, md5, sizeof(md5), sodium_base64_VARIANT_ORIGINAL);
}

struct target {
    char endpoint[S3_URL_TEXT];
    char path[4 * S3_NAME_TEXT];
};

static struct curl_slist *headers_of(const struct s3_client *client,
                                     const struct s3_request *request, const struct target *target)
{
    char digest[S3_DIGEST_TEXT], stamp[S3_STAMP_TEXT], md5[LINE_TEXT];
    struct s3_signing signing = {
        .key_id = client->account.key_id,
        .secret = client->account.secret,
        .region = client->region[0] != '\0' ? client->region : DEFAULT_REGION,
        .method = request->method,
        .path = target->path,
        .query = request->query != NULL ? request->query : "",
        .stamp = stamp,
        .body_digest = digest,
        .headers = {{"content-md5", md5_of(request, md5)},
                    {"content-type", request->body != NULL ? "application/xml" : NULL},
                    {"host", strchrnul(target->endpoint, '/') + strlen("//")},
                    {"x-amz-bypass-governance-retention",
                     request->options & S3_BYPASS_GOVERNANCE ? "true" : NULL},
                    {"x-amz-content-sha256", digest},
                    {"x-amz-date", stamp}}};

    s3_digest(request->body != NULL ? request->body : "", digest);
    s3_stamp(os_clock_wall().unix_ms / 1000, stamp);
    struct curl_slist *headers = curl_slist_append(NULL, "accept: */*");
    for (size_t i = 0; i < S3_SIGNED_MAX; i++)
        if (signing.headers[i].value != NULL)
            headers = add_header(headers, signing.headers[i]);
    if (request->options & S3_UNSIGNED)
        return headers;

    char *signature = s3_sign(&signing);
    headers = add_header(headers, (struct s3_header){"authorization", signature});
    free(signature);
    return headers;
}

static size_t on_body(char *bytes, size_t size, size_t count, void *body)
{
    return ftell(body) < S3_XML_MAX ? fwrite(bytes, size, count, body) : 0;
}

static CURLcode perform(const struct s3_client *client, const struct s3_request *request,
                        FILE *body)
{
    struct curl_blob ca = {(void *)client->account.ca, strlen(client->account.ca), CURL_BLOB_COPY};
    CURL *curl = client->curl;
    struct target target;
    char *url;

    (void)s3_endpoint(client->account.url, client->region, target.endpoint);
    (void)snprintf(target.path, sizeof(target.path), "/%s/%s%s", client->bucket,
                   request->object != NULL ? client->folder : "",
                   request->object != NULL ? request->object : "");
    struct curl_slist *headers = headers_of(client, request, &target);
    if (headers == NULL)
        return CURLE_BAD_FUNCTION_ARGUMENT;
    if (curl == NULL || body == NULL ||
        asprintf(&url, "%s%s%s%s", target.endpoint, target.path, request->query != NULL ? "?" : "",
                 request->query != NULL ? request->query : "") < 0) {
        curl_slist_free_all(headers);
        return CURLE_OUT_OF_MEMORY;
    }

    curl_easy_reset(curl);
    if (ca.len > 0)
        (void)curl_easy_setopt(curl, CURLOPT_CAINFO_BLOB, &ca);
    (void)curl_easy_setopt(curl, CURLOPT_URL, url);
    (void)curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
    (void)curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, request->method);
    (void)curl_easy_setopt(curl, CURLOPT_NOBODY, (long)(strcmp(request->method, "HEAD") == 0));
    if (request->body != NULL)
        (void)curl_easy_setopt(curl, CURLOPT_POSTFIELDS, request->body);

    (void)curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT, (long)CONNECT_S);
    (void)curl_easy_setopt(curl, CURLOPT_TIMEOUT, (long)REQUEST_S);
    (void)curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_body);
    (void)curl_easy_setopt(curl, CURLOPT_WRITEDATA, body);
    CURLcode code = curl_easy_perform(curl);

    curl_slist_free_all(headers);
    free(url);
    return code;
}

static const char *header(const struct s3_client *client, const char *name)
{
    struct curl_header *found;
    return curl_easy_header(client->curl, name, 0, CURLH_HEADER, -1, &found) == CURLHE_OK
               ? found->value
               : "";
}

/* The answer to HEAD has no body, and so no code. */
static enum s3_outcome outcome_of(long status, const char *code)
{
    if (status >= 200 && status < 300)
        return S3_DONE;
    if ((status == 401 || status == 403) && (code[0] == '\0' || strcmp(code, "AccessDenied") == 0))
        return S3_DENIED;
    if (status == 405 || status == 501)
        return S3_UNSUPPORTED;
    if (status == 404)
        return S3_MISSING;
    if (strcmp(code, "AuthorizationHeaderMalformed") == 0)
        return S3_FAILED;
    return status == 400 || status == 409 ? S3_REJECTED : S3_FAILED;
}

static void read_response(struct s3_client *client, long status, struct ppn_slice body)
{
    struct s3_response *last = &client->last;

    last->elements = s3_xml_read(body);
    last->outcome = outcome_of(status, s3_xml_text(last->elements, "Code"));
    (void)ppn_text_copy(last->message, sizeof(last->message),
                        s3_xml_text(last->elements, "Message"));
    if (last->message[0] == '\0')
        (void)snprintf(last->message, sizeof(last->message), "HTTP status %ld", status);

    last->delete_marker = strcmp(header(client, "x-amz-delete-marker"), "true") == 0;
    if (strcmp(header(client, "x-amz-version-id"), "null") != 0)
        (void)ppn_text_copy(last->version, sizeof(last->version),
                            header(client, "x-amz-version-id"));
    last->lock.until_s = s3_time_read(header(client, "x-amz-object-lock-retain-until-date"));
    (void)ppn_text_copy(last->lock.mode, sizeof(last->lock.mode),
                        header(client, "x-amz-object-lock-mode"));
}

/* Returns whether the request is worth repeating. */
static bool send_once(struct s3_client *client, const struct s3_request *request)
{
    long status = 0;

    free(client->body);
    client->body = NULL;
    json_decref(client->last.elements);
    client->last = (struct s3_response){.outcome = S3_FAILED};
    FILE *stream = open_memstream(&client->body, &client->body_size);
    CURLcode code = perform(client, request, stream);
    if (stream != NULL && fclose(stream) != 0)
        code = CURLE_OUT_OF_MEMORY;
    if (code == CURLE_OK && curl_easy_getinfo(client->curl, CURLINFO_RESPONSE_CODE, &status) == 0)
        read_response(client, status, ppn_slice(client->body, client->body_size));

    if (code != CURLE_OK) {
        (void)ppn_text_copy(client->last.message, sizeof(client->last.message),
                            curl_easy_strerror(code));
        return code == CURLE_SEND_ERROR || code == CURLE_RECV_ERROR || code == CURLE_GOT_NOTHING;
    }
    if ((status == 400 || status == 301 || status == 307) &&
        (take_region(client, s3_xml_text(client->last.elements, "Region")) ||
         take_region(client, header(client, "x-amz-bucket-region"))))
        return true;
    return status == 429 || status == 500 || status == 503;
}

enum s3_outcome s3_send(struct s3_client *client, struct s3_request request)
{
    for (unsigned tries = 1; send_once(client, &request) && tries < TRIES; tries++)
        sleep(tries - 1);
    return client->last.outcome;
}

const char *s3_error_code(const struct s3_client *client)
{
    return s3_xml_text(client->last.elements, "Code");
}

/* ---- calls ---- */

/* Sends a request whose query is `before`, the escaped `value`, and request.query. */
static enum s3_outcome send_with(struct s3_client *client, const char *before,
                                 struct s3_request request, const char *value)
{
    char *escaped = curl_easy_escape(client->curl, value, 0), *query = NULL;

    if (escaped != NULL && asprintf(&query, "%s%s%s", before, escaped, request.query) >= 0) {
        request.query = query;
        (void)s3_send(client, request);
        free(query);
    } else {
        client->last.outcome = S3_FAILED;
    }
    curl_free(escaped);
    return client->last.outcome;
}

enum s3_outcome s3_delete_version(struct s3_client *client, const char *object, uint64_t options,
                                  const char *version)
{
    return send_with(client, "versionId=",
                     (struct s3_request){"DELETE", object, .query = "", .options = options},
                     version);
}

enum s3_outcome s3_set_lock(struct s3_client *client, const char *object,
                            const struct s3_lock *lock, uint64_t options)
{
    char until[S3_TIME_TEXT], body[LINE_TEXT];

    s3_time_text(lock->until_s, until);
    (void)snprintf(body, sizeof(body),
                   "<Retention xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\"><Mode>%s</Mode>"
                   "<RetainUntilDate>%s</RetainUntilDate></Retention>",
                   lock->mode, until);
    return s3_send(client, (struct s3_request){"PUT", object, "retention=", body, options});
}

static enum s3_outcome list_page(struct s3_client *client, const char *prefix, bool first)
{
    char path[2 * S3_NAME_TEXT], query[8 * S3_NAME_TEXT];

    (void)snprintf(path, sizeof(path), "%s%s", client->folder, prefix);
    if (first)
        return send_with(client, "list-type=2&prefix=", (struct s3_request){"GET", .query = ""},
                         path);

    char *escaped = curl_easy_escape(client->curl, path, 0);
    (void)snprintf(query, sizeof(query), "&list-type=2&prefix=%s", escaped != NULL ? escaped : "");
    curl_free(escaped);
    return send_with(client, "continuation-token=", (struct s3_request){"GET", .query = query},
                     s3_xml_text(client->last.elements, "NextContinuationToken"));
}

enum s3_outcome s3_list(struct s3_client *client, const char *prefix, json_t *names)
{
    size_t skipped = strlen(client->folder);

    for (unsigned page = 0; page < PAGES_MAX && json_array_size(names) < OBJECTS_MAX; page++) {
        if (list_page(client, prefix, page == 0) != S3_DONE)
            return client->last.outcome;

        const json_t *elements = client->last.elements, *keys = json_object_get(elements, "Key");
        bool valid = elements != NULL;
        for (size_t i = 0; valid && i < json_array_size(keys); i++) {
            const char *key = json_string_value(json_array_get(keys, i));
            valid = strncmp(key, client->folder, skipped) == 0 &&
                    json_array_append_new(names, json_string(key + skipped)) == 0;
        }

        if (valid && strcmp(s3_xml_text(elements, "IsTruncated"), "true") != 0)
            return S3_DONE;
        if (!valid || s3_xml_text(elements, "NextContinuationToken")[0] == '\0')
            break;
    }

    (void)ppn_text_copy(client->last.message, sizeof(client->last.message),
                        "its list of objects is malformed or too long");
    return client->last.outcome = S3_FAILED;
}

/* Cloudflare R2 reports a location in capitals, but lists its regions in lower case. */
static bool lower_region(struct s3_client *client)
{
    char lower[sizeof(client->region)];

    for (size_t i = 0; i < sizeof(lower); i++)
        lower[i] = input_lower((uint8_t)client->region[i]);
    return take_region(client, lower);
}

enum s3_outcome s3_find_region(struct s3_client *client)
{
    if (client->region[0] == '\0' &&
        s3_send(client, (struct s3_request){"GET", .query = "location="}) == S3_DONE) {
        const char *region = s3_xml_text(client->last.elements, "LocationConstraint");
        (void)take_region(client, strcmp(region, "EU") == 0 ? "eu-west-1" : region);
    }

    if (list_page(client, "keys/", true) == S3_REJECTED && lower_region(client))
        (void)list_page(client, "keys/", true);
    if (client->last.outcome == S3_DONE && client->region[0] == '\0')
        (void)take_region(client, DEFAULT_REGION);
    return client->last.outcome;
}
