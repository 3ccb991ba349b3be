// SPDX-License-Identifier: ISC
#include "restic/restic_place.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/hash.h"

#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

enum { PLACE_VERSION = 1, SSH_PORT = 22, HTTP_PORT = 80, HTTPS_PORT = 443 };

static bool skip(const char **at, const char *prefix)
{
    bool found = strncmp(*at, prefix, strlen(prefix)) == 0;
    *at += found ? strlen(prefix) : 0;
    return found;
}

/* A word that begins with a dash would be an option of ssh. */
static bool take_word(const char **at, const char *alphabet, char *word, size_t capacity)
{
    size_t length = strspn(*at, alphabet);
    if (length == 0 || length >= capacity || **at == '-')
        return false;
    memcpy(word, *at, length);
    word[length] = '\0';
    *at += length;
    return true;
}

static bool take_host(const char **at, struct restic_location *location)
{
    if (!skip(at, "["))
        return take_word(at, ALPHANUMERIC ".-_", location->host, sizeof(location->host));
    return take_word(at, "0123456789abcdefABCDEF:.", location->host, sizeof(location->host)) &&
           skip(at, "]");
}

static bool take_port(const char **at, struct restic_location *location)
{
    char digits[sizeof("65535")];
    if (!skip(at, ":"))
        return true;
    if (!take_word(at, "0123456789", digits, sizeof(digits)))
        return false;
    unsigned long port = strtoul(digits, NULL, 10);
    location->port = (uint16_t)port;
    return port > 0 && port <= UINT16_MAX;
}

/* Drops ".", and slashes that say nothing. It refuses "..", which would give a folder two names. */
static bool take_path(const char *at, char path[static RESTIC_LOCATION_MAX + 1])
{
    size_t size = 0;
    bool slash = *at == '/';
    for (at += strspn(at, "/"); *at != '\0'; at += strspn(at, "/")) {
        size_t length = strcspn(at, "/");
        if ((length == 2 && strncmp(at, "..", 2) == 0) || size + 1 + length > RESTIC_LOCATION_MAX)
            return false;
        if (length != 1 || *at != '.') {
            if (slash)
                path[size++] = '/';
            memcpy(path + size, at, length);
            size += length;
            slash = true;
        }
        at += length;
    }
    path[size] = '\0';
    return size > 0;
}

static bool spell(struct restic_location *location, const char *before, uint16_t usual_port,
                  const char *between)
{
    char port[sizeof(":65535")] = "";
    bool brackets = strchr(location->host, ':') != NULL;
    if (location->port != usual_port)
        (void)snprintf(port, sizeof(port), ":%u", (unsigned)location->port);
    int length = snprintf(location->text, sizeof(location->text), "%s%s%s%s%s%s%s%s%s", before,
                          location->user, location->user[0] != '\0' ? "@" : "", brackets ? "[" : "",
                          location->host, brackets ? "]" : "", port, between, location->path);
    return length > 0 && (size_t)length < sizeof(location->text);
}

static bool parse_sftp(const char *at, struct restic_location *location)
{
    bool url = skip(&at, "//");
    location->kind = RESTIC_SFTP;
    location->port = SSH_PORT;
    if (!take_word(&at, ALPHANUMERIC "._-", location->user, sizeof(location->user)) ||
        !skip(&at, "@") || !take_host(&at, location) || (url && !take_port(&at, location)) ||
        !skip(&at, url ? "/" : ":") || !take_path(at, location->path) || location->path[0] == '~')
        return false;
    url = location->port != SSH_PORT || strchr(location->host, ':') != NULL;
    return spell(location, url ? "sftp://" : "sftp:", SSH_PORT, url ? "/" : ":");
}

static bool parse_s3(const char *at, struct restic_location *location)
{
    bool plain = skip(&at, "http://");
    uint16_t usual_port = plain ? HTTP_PORT : HTTPS_PORT;
    if (!plain)
        (void)skip(&at, "https://");
    location->kind = RESTIC_S3;
    location->port = usual_port;
    return take_host(&at, location) && take_port(&at, location) && *at == '/' &&
           at[strspn(at, ALPHANUMERIC "._-/")] == '\0' && take_path(at, location->path) &&
           spell(location, plain ? "s3:http://" : "s3:https://", usual_port, "");
}

static bool parse_folder(const char *at, const char *node, struct restic_location *location)
{
    if (*at == '/')
        (void)ppn_text_copy(location->host, sizeof(location->host), node);
    else if (!take_word(&at, ALPHANUMERIC "-", location->host, PPN_NAME_MAX + 1) ||
             !ppn_name_valid(location->host) || !skip(&at, ":"))
        return false;
    return *at == '/' && at[1] != '/' && take_path(at, location->path) &&
           spell(location, "", 0, location->host[0] != '\0' ? ":" : "");
}

/* A location is printed, also in quotes for a shell, and is sent as JSON. */
static bool is_plain(const char *text)
{
    json_t *string = json_string(text);
    bool plain = string != NULL;
    json_decref(string);
    for (const unsigned char *at = (const unsigned char *)text; plain && *at != '\0'; at++)
        plain = *at >= ' ' && *at != 0x7f && *at != '\'' && (*at != 0xc2 || at[1] >= 0xa0);
    return plain;
}

enum ppn_error restic_location_parse(const char *text, const char *node,
                                     struct restic_location *location, struct ppn_failure *failure)
{
    const char *at = text, *form = NULL;
    memset(location, 0, sizeof(*location));
    if (strlen(text) > RESTIC_LOCATION_MAX || !is_plain(text))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "a place has at most %d bytes, and no ' or control character",
                        RESTIC_LOCATION_MAX);
    if (skip(&at, "sftp:")) {
        if (!parse_sftp(at, location))
            form = "sftp:USER@HOST:PATH, or sftp://USER@HOST:PORT//PATH";
    } else if (skip(&at, "s3:")) {
        if (!parse_s3(at, location))
            form = "s3:https://HOST/BUCKET";
    } else if (!parse_folder(at, node, location)) {
        form = "a whole path such as /media/usb/ppn, NODE:/PATH, sftp:USER@HOST:PATH or "
               "s3:https://HOST/BUCKET";
    }
    /* The text is not repeated: people put passwords into URLs. */
    return form == NULL ? PPN_OK
                        : ppn_fail(failure, PPN_ERROR_INVALID, "write the place as %s", form);
}

#define TEXT(member)                                                                               \
    {#member, offsetof(struct restic_place, member), sizeof(((struct restic_place *)0)->member)}
static const struct {
    const char *key;
    size_t offset, capacity;
} texts[] = {TEXT(repository), TEXT(password), TEXT(s3_key_id), TEXT(s3_secret),
             TEXT(s3_region),  TEXT(ssh_key),  TEXT(host_key)};
enum { TEXTS = sizeof(texts) / sizeof(texts[0]) };

json_t *restic_place_json(const struct restic_place *place)
{
    char node[PPN_HEX_MAX];
    ppn_hex(place->node.bytes, sizeof(place->node.bytes), node);
    json_t *object =
        json_pack("{s:i, s:s, s:s, s:b}", "version", PLACE_VERSION, "location",
                  place->location.text, "node", node, "system_disk", place->system_disk);
    for (size_t i = 0; object != NULL && i < TEXTS; i++) {
        const char *text = (const char *)place + texts[i].offset;
        if (text[0] != '\0' && json_object_set_new(object, texts[i].key, json_string(text)) != 0) {
            json_decref(object);
            return NULL;
        }
    }
    return object;
}

bool restic_place_read(const json_t *object, struct restic_place *place)
{
    const char *location = json_string_value(json_object_get(object, "location"));
    const char *node = json_string_value(json_object_get(object, "node"));
    memset(place, 0, sizeof(*place));
    place->system_disk = json_is_true(json_object_get(object, "system_disk"));
    for (size_t i = 0; i < TEXTS; i++) {
        const char *text = json_string_value(json_object_get(object, texts[i].key));
        if (text != NULL &&
            !ppn_text_copy((char *)place + texts[i].offset, texts[i].capacity, text))
            return false;
    }
    return json_integer_value(json_object_get(object, "version")) == PLACE_VERSION &&
           location != NULL && node != NULL && place->password[0] != '\0' &&
           ppn_unhex(node, place->node.bytes, sizeof(place->node.bytes)) == PPN_OK &&
           restic_location_parse(location, "", &place->location, NULL) == PPN_OK;
}

void restic_place_key(const char *location, char key[static RESTIC_PLACE_KEY_TEXT])
{
    (void)snprintf(key, RESTIC_PLACE_KEY_TEXT, "%016" PRIx64,
                   ppn_hash64((struct ppn_hash_key){0}, ppn_slice(location, strlen(location))));
}
