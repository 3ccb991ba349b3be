// SPDX-License-Identifier: ISC
#include "services/monitor/send/channel.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/host.h"
#include "services/monitor/core/notifier.h"

#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

struct reader {
    const json_t *object;
    size_t known;
    struct ppn_failure failure;
};

static void refuse(struct reader *reader, const char *text)
{
    if (reader->failure.code == PPN_OK)
        (void)ppn_fail(&reader->failure, PPN_ERROR_INVALID, "%s", text);
}

static bool has_controls(const char *text)
{
    for (; *text != '\0'; text++) {
        if ((uint8_t)*text < ' ' || *text == 0x7f)
            return true;
    }
    return false;
}

static bool is_word(const char *text)
{
    for (; *text != '\0'; text++) {
        if (*text <= ' ' || *text > '~')
            return false;
    }
    return true;
}

static const char *text_of(struct reader *reader, const char *key, size_t max)
{
    const json_t *value = json_object_get(reader->object, key);
    const char *text = json_string_value(value);
    reader->known += value != NULL;
    if (text != NULL && json_string_length(value) <= max &&
        strlen(text) == json_string_length(value))
        return text;
    if (value != NULL && reader->failure.code == PPN_OK)
        (void)ppn_fail(&reader->failure, PPN_ERROR_INVALID,
                       "\"%s\" must be a string of at most %zu bytes", key, max);
    return "";
}

static bool is_address(const char *text)
{
    size_t local = strspn(text, LETTERS ".!#$%&'*+-/=?^_`{|}~");
    if (local == 0 || strchr(text, '@') != text + local)
        return false;
    const char *domain = text + local + 1;
    return domain[0] != '\0' && domain[strspn(domain, LETTERS ".-")] == '\0';
}

/* Returns what follows the host and port, or NULL if the scheme or the host is wrong. */
static const char *path_of(const char *url, const char *plain, const char *secure)
{
    const char *scheme = strncmp(url, plain, strlen(plain)) == 0 ? plain : secure;
    if (strncmp(url, scheme, strlen(scheme)) != 0 || !is_word(url))
        return NULL;
    const char *host = url + strlen(scheme);
    const char *path = host + strspn(host, LETTERS ".-_:[]");
    return path != host && *host != ':' && strchr("/?", *path) != NULL ? path : NULL;
}

static void check_mail(struct reader *reader, const struct alert_channel *channel)
{
    const char *path = path_of(channel->url, "smtp://", "smtps://");
    if (path == NULL || path[0] != '\0')
        refuse(reader, "the mail server must be a host and a port, such as mail.example.org:587");
    if (!is_address(channel->to) || !is_address(channel->from))
        refuse(reader, "recipient and sender must each be one address, such as you@example.org");
    if ((channel->user[0] == '\0') != (channel->secret[0] == '\0'))
        refuse(reader, "a login needs both a user and a password");
    if (has_controls(channel->user) || has_controls(channel->secret))
        refuse(reader, "the user and the password must each be one line of text");
}

static void check_web(struct reader *reader, const struct alert_channel *channel)
{
    const char *path = path_of(channel->url, "http://", "https://");
    if (path == NULL)
        refuse(reader, "the URL must begin with https:// or http:// and a host, and have no "
                       "spaces and no user name");
    else if (channel->type == ALERT_NTFY && (path[0] != '/' || strchr("/?", path[1]) != NULL))
        refuse(reader, "the URL must end with a topic, such as https://ntfy.example.org/my-topic");
    if (channel->to[0] != '\0' || channel->from[0] != '\0' || channel->user[0] != '\0')
        refuse(reader, "only mail has a recipient, a sender and a user");
    if (!is_word(channel->secret))
        refuse(reader, "the token must be one word of ASCII");
}

static void read_type_and_time(struct reader *reader, struct alert_channel *channel)
{
    const json_t *silent = json_object_get(reader->object, "silent_after_s");
    json_int_t seconds = silent != NULL ? json_integer_value(silent) : ALERT_SILENT_DEFAULT_S;
    reader->known += silent != NULL;
    if (seconds < ALERT_SILENT_MIN_S || seconds > ALERT_SILENT_MAX_S)
        refuse(reader,
               "the time after which a machine counts as silent must be from 5 seconds to 7 days");
    channel->silent_s = (uint32_t)seconds;
    channel->type_name = text_of(reader, "type", 16);
    if (strcmp(channel->type_name, "ntfy") == 0)
        channel->type = ALERT_NTFY;
    else if (strcmp(channel->type_name, "webhook") == 0)
        channel->type = ALERT_WEBHOOK;
    else if (strcmp(channel->type_name, "mail") != 0)
        refuse(reader, "the type must be mail, ntfy or webhook");
}

enum ppn_error alert_channel_read(const json_t *object, bool strict, struct alert_channel *channel,
                                  struct ppn_failure *failure)
{
    struct reader reader = {.object = object};
    *channel = (struct alert_channel){.type = ALERT_MAIL};
    read_type_and_time(&reader, channel);
    channel->url = text_of(&reader, "url", ALERT_URL_MAX);
    channel->secret = text_of(&reader, "secret", ALERT_SECRET_MAX);
    channel->to = text_of(&reader, "to", ALERT_ADDRESS_MAX);
    channel->from = text_of(&reader, "from", ALERT_ADDRESS_MAX);
    channel->user = text_of(&reader, "user", ALERT_ADDRESS_MAX);
    channel->ca = text_of(&reader, "ca", ALERT_CA_MAX);
    channel->allow_rented = json_is_true(json_object_get(object, ALERT_ALLOW_RENTED));
    channel->exposed = json_is_true(json_object_get(object, ALERT_EXPOSED));
    if (channel->type == ALERT_MAIL)
        check_mail(&reader, channel);
    else
        check_web(&reader, channel);
    if (channel->ca[0] != '\0' && (strstr(channel->ca, "-----BEGIN CERTIFICATE-----") == NULL ||
                                   strstr(channel->ca, "PRIVATE KEY-----") != NULL))
        refuse(&reader, "the authority must be a certificate in PEM form, without a private key");
    if (strict && reader.failure.code == PPN_OK)
        (void)ppn_host_check(channel->url, &reader.failure);
    if (strict && reader.known != json_object_size(object))
        refuse(&reader, "a channel has only the fields type, url, secret, to, from, user, ca and "
                        "silent_after_s");
    if (reader.failure.code != PPN_OK && failure != NULL)
        *failure = reader.failure;
    return reader.failure.code;
}

void alert_channel_where(const struct alert_channel *channel, char text[static ALERT_WHERE_MAX + 1])
{
    const char *host = strstr(channel->url, "://") + 3;
    int size = (int)strcspn(host, "/?");
    if (channel->type == ALERT_MAIL)
        (void)snprintf(text, ALERT_WHERE_MAX + 1, "%s by %.*s", channel->to, size, host);
    else
        (void)snprintf(text, ALERT_WHERE_MAX + 1, "%.*s", (int)(host - channel->url) + size,
                       channel->url);
}
