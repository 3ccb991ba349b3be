// SPDX-License-Identifier: ISC
#include "services/backup/restic/restic_location.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "lib/base/host.h"
#include "lib/input/text.h"

#define ALPHANUMERIC INPUT_LETTERS INPUT_DIGITS
#define PLAIN_USER   ALPHANUMERIC "._-"

#define SFTP_FORM "sftp:USER@HOST:PATH, or sftp://USER@HOST:PORT//PATH"
#define S3_FORM   "s3:https://HOST/BUCKET"
#define SMB_FORM  "\\\\HOST\\SHARE or smb://HOST/SHARE/FOLDER"
#define ALL_FORMS                                                                                  \
    "an absolute path such as /media/usb/ppn, NODE:/PATH, smb://HOST/SHARE, sftp:USER@HOST:PATH "  \
    "or " S3_FORM

#define AS_OF_FORMAT "%Y-%m-%dT%H:%M:%SZ"

enum { SSH_PORT = 22, HTTP_PORT = 80, HTTPS_PORT = 443, SMB_PORT = 445 };

static bool skip(const char **at, const char *prefix)
{
    bool found = input_begins(input_string(*at), prefix);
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
    if (!take_word(at, INPUT_DIGITS, digits, sizeof(digits)))
        return false;
    unsigned long port = strtoul(digits, NULL, 10);
    location->port = (uint16_t)port;
    return port > 0 && port <= UINT16_MAX;
}

/* Normalizes a path by dropping "." and extra slashes. ".." is refused, so that each folder has
 * only one spelling. */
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

static bool format_location(struct restic_location *location, const char *before,
                            uint16_t usual_port, const char *between)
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

/* Each parse_ function returns NULL, or a description of what is wrong. The description never
 * quotes the input, because users put passwords into URLs. */

#define BAD_HOST "the host is not a valid name or address"
#define BAD_PORT "the port is not a number from 1 to 65535"
#define BAD_PATH "the folder is missing, or contains .."
#define TOO_LONG "it is too long"

/* Directory-service accounts are written me@example.org or DOMAIN\me. The user name is quoted in
 * the ssh command, so it cannot end in a backslash. */
static const char *parse_user(const char **at, struct restic_location *location)
{
    const char *end = memrchr(*at, '@', strcspn(*at, ":/["));
    if (end == NULL && strchr(*at, '@') != NULL)
        return "it must not contain a password, because PPN logs in with a key";
    if (end == NULL || end == *at)
        return "the user is missing";
    struct ppn_slice user = ppn_slice(*at, (size_t)(end - *at));
    bool valid =
        input_copy(location->user, sizeof(location->user), user) && **at != '-' && end[-1] != '\\';
    for (size_t i = 0; valid && i < user.size; i++)
        valid = user.data[i] >= 0x80 || strchr(PLAIN_USER "@\\+", user.data[i]) != NULL;
    *at = end + 1;
    return valid ? NULL : "the user may have up to 63 letters, digits and . _ - + @ \\";
}

static const char *parse_sftp(const char *at, struct restic_location *location)
{
    bool url = skip(&at, "//");
    location->kind = RESTIC_SFTP;
    location->port = SSH_PORT;
    const char *wrong = parse_user(&at, location);
    if (wrong != NULL)
        return wrong;
    if (!take_host(&at, location) || strchr(":/", *at) == NULL)
        return BAD_HOST;
    if (url && (!take_port(&at, location) || strchr("/", *at) == NULL))
        return BAD_PORT;
    if (!skip(&at, url ? "/" : ":") && *at != '\0')
        return "the colon after the host is missing";
    if (skip(&at, "~/"))
        at += strspn(at, "/");
    if (!take_path(at, location->path))
        return BAD_PATH;
    if (location->path[0] == '~')
        return "SFTP does not support ~, but a path that does not start with / is relative to the "
               "home folder";
    url = location->port != SSH_PORT || strchr(location->host, ':') != NULL;
    return format_location(location, url ? "sftp://" : "sftp:", SSH_PORT, url ? "/" : ":")
               ? NULL
               : TOO_LONG;
}

/* In other programs, s3:// is followed by a bucket. A bucket has no port, and is rarely called s3.*. */
static bool skip_short_scheme(const char **at)
{
    const char *host = *at;
    if (!skip(&host, "//") ||
        (!input_begins(input_string(host), "s3.") && memchr(host, ':', strcspn(host, "/")) == NULL))
        return false;

    *at = host;
    return true;
}

static const char *parse_s3(const char *at, struct restic_location *location)
{
    bool plain = skip(&at, "http://");
    uint16_t usual_port = plain ? HTTP_PORT : HTTPS_PORT;
    if (!plain && !skip(&at, "https://") && !skip_short_scheme(&at) && *at == '/')
        return "https:// and the address of the provider's server must come before the bucket";
    location->kind = RESTIC_S3;
    location->port = usual_port;
    if (strchr(at, '@') != NULL)
        return "it must not contain the keys, because PPN asks for them";
    if (!take_host(&at, location) || strchr(":/", *at) == NULL)
        return BAD_HOST;
    if (!take_port(&at, location) || strchr("/", *at) == NULL)
        return BAD_PORT;
    if (at[strspn(at, ALPHANUMERIC "._-/")] != '\0')
        return "the bucket and its folder may contain only letters, digits and . _ -";
    if (at[strspn(at, "/")] == '\0')
        return "the bucket is missing after the host. If the host name begins with it, move it";
    if (!take_path(at, location->path))
        return "the bucket is missing, or its folder contains ..";
    return format_location(location, plain ? "s3:http://" : "s3:https://", usual_port, "")
               ? NULL
               : TOO_LONG;
}

bool restic_as_of_text(int64_t unix_ms, char text[static RESTIC_AS_OF_TEXT])
{
    time_t seconds = (time_t)(unix_ms / 1000);
    struct tm parts;

    text[0] = '\0';
    return unix_ms >= 0 && gmtime_r(&seconds, &parts) != NULL &&
           strftime(text, RESTIC_AS_OF_TEXT, AS_OF_FORMAT, &parts) ==
               strlen("2000-01-01T00:00:00Z");
}

/* Cuts the time off a view's text. Only the canonical spelling counts, so that a view has one key. */
static bool cut_time(char *text, char as_of[static RESTIC_AS_OF_TEXT])
{
    char *mark = strrchr(text, '@');
    struct tm parts = {0};
    if (mark == NULL || strptime(mark + 1, AS_OF_FORMAT, &parts) == NULL ||
        !restic_as_of_text((int64_t)timegm(&parts) * 1000, as_of) || strcmp(mark + 1, as_of) != 0)
        return false;

    *mark = '\0';
    return true;
}

static bool append_time(struct restic_location *location,
                        const char as_of[static RESTIC_AS_OF_TEXT])
{
    size_t size = strlen(location->text), space = sizeof(location->text) - size;

    memcpy(location->as_of, as_of, sizeof(location->as_of));
    return (size_t)snprintf(location->text + size, space, "@%s", as_of) < space;
}

static const char *parse_s3_or_view(char *text, struct restic_location *location)
{
    char as_of[RESTIC_AS_OF_TEXT] = "";
    bool is_view = cut_time(text, as_of);
    const char *wrong = parse_s3(text, location);

    return wrong == NULL && is_view && !append_time(location, as_of) ? TOO_LONG : wrong;
}

void restic_location_destination(const struct restic_location *location,
                                 char text[static RESTIC_LOCATION_MAX + 1])
{
    memcpy(text, location->text, sizeof(location->text));
    if (restic_location_is_view(location))
        text[strcspn(text, "@")] = '\0';
}

enum ppn_error restic_location_make_view(struct restic_location *location, int64_t unix_ms,
                                         struct ppn_failure *failure)
{
    char as_of[RESTIC_AS_OF_TEXT] = "";
    if (location->kind != RESTIC_S3)
        return ppn_fail(failure, PPN_ERROR_UNSUPPORTED,
                        "%.100s keeps no earlier versions, so it can be read only as it is now. "
                        "That needs an S3 bucket with versioning or object lock",
                        location->text);
    if (!restic_as_of_text(unix_ms, as_of))
        return ppn_fail(failure, PPN_ERROR_INVALID, "the time is not between 1970 and 9999");

    location->text[strcspn(location->text, "@")] = '\0';
    return append_time(location, as_of)
               ? PPN_OK
               : ppn_fail(failure, PPN_ERROR_TOO_BIG,
                          "the destination's name is too long to read it at an earlier time");
}

/* A share usually has other files, so backups are never stored in its top folder. */
static const char *parse_smb(const char *typed, struct restic_location *location)
{
    char text[RESTIC_LOCATION_MAX + 1], *path = location->path;
    const char *at = text;
    (void)ppn_text_copy(text, sizeof(text), typed);
    for (char *slash = text; (slash = strchr(slash, '\\')) != NULL;)
        *slash = '/';
    location->kind = RESTIC_SMB;
    location->port = SMB_PORT;
    if (memchr(at, '@', strcspn(at, "/")) != NULL)
        return "it must not contain the user or the password, because PPN asks for them";
    if (!take_host(&at, location) || strchr(":/", *at) == NULL)
        return BAD_HOST;
    if (!take_port(&at, location) || strchr("/", *at) == NULL)
        return BAD_PORT;
    if (strpbrk(at, "\"*:<>?|") != NULL)
        return "a name on a share cannot contain \" * : < > ? |";
    if (!take_path(at, path))
        return "the share is missing, or its folder contains ..";
    size_t size = strlen(path);
    if (strchr(path + 1, '/') == NULL &&
        !ppn_text_copy(path + size, sizeof(location->path) - size, "/ppn"))
        return TOO_LONG;
    return format_location(location, "smb://", SMB_PORT, "") ? NULL : TOO_LONG;
}

/* Explains a location that is written in another program's syntax, or returns NULL. */
static const char *explain_foreign_form(const char *at)
{
    if (skip(&at, "nfs://"))
        return "an NFS share must first be mounted on a machine of the pool";
    if (skip(&at, "\\"))
        return "a share begins with two backslashes, which a shell keeps only inside single quotes";
    if (strspn(at, INPUT_LETTERS) == 1 && at[1] == ':' && at[2] == '\\')
        return "a Windows drive is not a folder on a machine of the pool";
    if (skip(&at, "https://") || skip(&at, "http://"))
        return "s3: is missing before the address";
    if (skip(&at, "ssh://") || skip(&at, "scp://") || memchr(at, '@', strcspn(at, ":/")) != NULL)
        return "an SSH destination must begin with sftp:";
    return NULL;
}

static const char *parse_folder(const char *at, const char *node, struct restic_location *location)
{
    const char *wrong = explain_foreign_form(at);
    if (wrong != NULL)
        return wrong;
    if (*at == '/')
        (void)ppn_text_copy(location->host, sizeof(location->host), node);
    else if (!take_word(&at, ALPHANUMERIC "-", location->host, PPN_NAME_MAX + 1) || !skip(&at, ":"))
        return "the path does not begin with /";
    else if (!ppn_name_valid(location->host))
        return "a machine's name may contain only lowercase letters, digits and dashes";
    if (*at != '/' || at[1] == '/')
        return "PPN does not support this kind of destination";
    if (!take_path(at, location->path))
        return BAD_PATH;
    return format_location(location, "", 0, location->host[0] != '\0' ? ":" : "") ? NULL : TOO_LONG;
}

/* A location must be printable UTF-8, because it is printed and sent as JSON. */
static bool is_printable(const char *text)
{
    bool plain = input_utf8_size(input_string(text)) == strlen(text);
    for (const unsigned char *at = (const unsigned char *)text; plain && *at != '\0'; at++)
        plain = *at >= ' ' && *at != 0x7f && (*at != 0xc2 || at[1] >= 0xa0);
    return plain;
}

/* Strips the quotes and blanks of a pasted location. A trailing blank alone is part of the folder. */
static bool unwrap(const char *typed, char text[static RESTIC_LOCATION_MAX + 1])
{
    struct ppn_slice all = input_string(typed), inner = input_unquote(input_trim(all));
    return input_copy(text, RESTIC_LOCATION_MAX + 1, inner.data != all.data ? inner : all);
}

enum ppn_error restic_location_parse(const char *text, const char *node,
                                     struct restic_location *location, struct ppn_failure *failure)
{
    char bare[RESTIC_LOCATION_MAX + 1];
    const char *at = bare, *form = ALL_FORMS, *wrong;
    memset(location, 0, sizeof(*location));
    if (!unwrap(text, bare) || !is_printable(bare))
        return ppn_fail(
            failure, PPN_ERROR_INVALID,
            "a destination must be at most %d bytes of UTF-8, without control characters",
            RESTIC_LOCATION_MAX);
    if (skip(&at, "sftp:")) {
        form = SFTP_FORM;
        wrong = parse_sftp(at, location);
    } else if (skip(&at, "s3:")) {
        form = S3_FORM;
        wrong = parse_s3_or_view(bare + (at - bare), location);
    } else if (skip(&at, "smb://") || skip(&at, "\\\\") || skip(&at, "//")) {
        form = SMB_FORM;
        wrong = parse_smb(at, location);
    } else {
        wrong = parse_folder(at, node, location);
    }
    return wrong == NULL ? PPN_OK
                         : ppn_fail(failure, PPN_ERROR_INVALID, "%s; write the destination as %s",
                                    wrong, form);
}

static bool has(const char *text, const char *part)
{
    return input_find(input_string(text), part) < strlen(text);
}

/* File managers write a space in a URL as %20, but stored locations have always treated %20
 * literally. */
static bool has_url_escape(const char *typed)
{
    const char *at = strchr(typed, '%');
    return at != NULL && strspn(at + 1, INPUT_DIGITS "abcdefABCDEF") >= 2 && has(typed, "://") &&
           !has(typed, "/./");
}

enum ppn_error restic_location_check_new(const char *typed, const struct restic_location *location,
                                         struct ppn_failure *failure)
{
    const char *path = location->path, *rest = path + strspn(path, INPUT_DIGITS);
    int digits = (int)(rest - path);
    if (path[strlen(path) - 1] == ' ')
        return ppn_fail(failure, PPN_ERROR_INVALID, "the destination ends with a space: remove it");
    if (has_url_escape(typed))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "write the character itself for %.3s, such as a space for %%20. If the "
                        "name really has a %%, end the destination with /./",
                        strchr(typed, '%'));
    if (location->kind != RESTIC_SFTP || has(typed, "sftp://") || has(typed, ":./") ||
        has(typed, ":~/") || digits == 0 || strchr(":/", *rest) == NULL ||
        strtoul(path, NULL, 10) > UINT16_MAX)
        return PPN_OK;
    rest += *rest != '\0';
    return ppn_fail(failure, PPN_ERROR_INVALID,
                    "is %.*s a port or a folder? For the port write sftp://%s@%s:%.*s/%s, with two "
                    "slashes before a path from the root. For the folder put ./ before %.*s",
                    digits, path, location->user, location->host, digits, path,
                    *rest != '\0' ? rest : "PATH", digits, path);
}

enum ppn_error restic_location_check_host(const struct restic_location *location, bool is_new,
                                          struct ppn_failure *failure)
{
    if (location->kind == RESTIC_FOLDER)
        return PPN_OK;
    return is_new ? ppn_host_check(location->host, failure)
                  : ppn_host_check_stored(location->host, failure);
}

bool restic_location_seems_absolute(const char *typed, const struct restic_location *location)
{
    return location->kind == RESTIC_SFTP && location->path[0] != '/' && has(typed, "sftp://") &&
           !has(typed, "/~/") && !has(typed, "/./");
}

bool restic_location_is_first_version(const struct restic_location *location)
{
    return location->kind != RESTIC_SMB && !restic_location_is_view(location) &&
           strchr(location->text, '\'') == NULL &&
           input_only(input_string(location->user), PLAIN_USER);
}
