// SPDX-License-Identifier: ISC
#include <curl/curl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "alert/message.h"
#include "alert/send/channel.h"
#include "alert/send/jobs.h"
#include "os/os_random.h"

enum {
    CONNECT_S = 10,
    TOTAL_S = ALERT_SEND_S - 3, /* so that curl names the cause before the daemon ends this */
    HEADER_MAX = ALERT_SECRET_MAX + 64,
    MAIL_MAX = 2 * ALERT_BODY_MAX + 2048
};

struct delivery {
    CURL *curl;
    struct alert_channel channel;
    struct alert_message message;
    struct curl_slist *list; /* of headers, or of recipients */
    CURLcode error;
    char *json;
    char mail[MAIL_MAX];
    size_t mail_size, mail_sent;
};

#define SET(delivery, option, value)                                                               \
    keep_error(delivery, curl_easy_setopt((delivery)->curl, option, value))

static void keep_error(struct delivery *delivery, CURLcode error)
{
    if (delivery->error == CURLE_OK)
        delivery->error = error;
}

static void append(struct delivery *delivery, const char *start, const char *value)
{
    char line[HEADER_MAX];
    (void)snprintf(line, sizeof(line), "%s%s", start, value);
    struct curl_slist *list = curl_slist_append(delivery->list, line);
    if (list == NULL)
        keep_error(delivery, CURLE_OUT_OF_MEMORY);
    else
        delivery->list = list;
}

static size_t read_mail(char *to, size_t size, size_t count, void *context)
{
    struct delivery *delivery = context;
    size_t left = delivery->mail_size - delivery->mail_sent;
    size_t taken = left < size * count ? left : size * count;
    memcpy(to, delivery->mail + delivery->mail_sent, taken);
    delivery->mail_sent += taken;
    return taken;
}

static size_t discard(const char *bytes, size_t size, size_t count, const void *context)
{
    (void)bytes;
    (void)context;
    return size * count;
}

/* curl doubles a dot at the start of a line. */
static void write_mail(struct delivery *delivery)
{
    const struct alert_channel *channel = &delivery->channel;
    char date[64] = "";
    struct tm parts;
    time_t now = time(NULL);
    if (gmtime_r(&now, &parts) != NULL)
        (void)strftime(date, sizeof(date), "%a, %d %b %Y %H:%M:%S +0000", &parts);
    size_t size = (size_t)snprintf(
        delivery->mail, sizeof(delivery->mail),
        "Date: %s\r\nFrom: PPN <%s>\r\nTo: <%s>\r\nSubject: %s\r\nMessage-ID: <%016llx.ppn%s>\r\n"
        "Auto-Submitted: auto-generated\r\nMIME-Version: 1.0\r\n"
        "Content-Type: text/plain; charset=us-ascii\r\n\r\n",
        date, channel->from, channel->to, delivery->message.subject,
        (unsigned long long)os_random_u64(), strchr(channel->from, '@'));
    for (const char *at = delivery->message.body; *at != '\0'; at++) {
        if (*at == '\n')
            delivery->mail[size++] = '\r';
        delivery->mail[size++] = *at;
    }
    delivery->mail_size = size;
}

static void prepare_mail(struct delivery *delivery)
{
    const struct alert_channel *channel = &delivery->channel;
    write_mail(delivery);
    append(delivery, "", channel->to);
    SET(delivery, CURLOPT_USE_SSL, (long)CURLUSESSL_ALL);
    SET(delivery, CURLOPT_MAIL_FROM, channel->from);
    SET(delivery, CURLOPT_MAIL_RCPT, delivery->list);
    SET(delivery, CURLOPT_UPLOAD, 1L);
    SET(delivery, CURLOPT_READFUNCTION, read_mail);
    SET(delivery, CURLOPT_READDATA, delivery);
    if (channel->user[0] != '\0') {
        SET(delivery, CURLOPT_USERNAME, channel->user);
        SET(delivery, CURLOPT_PASSWORD, channel->secret);
    }
}

static void prepare_ntfy(struct delivery *delivery)
{
    append(delivery, "Title: ", delivery->message.subject);
    append(delivery, "Priority: ", delivery->message.urgent ? "high" : "default");
    append(delivery, "Content-Type: ", "text/plain");
    SET(delivery, CURLOPT_POSTFIELDS, delivery->message.body);
}

/* Chat servers show the field "text". */
static void prepare_webhook(struct delivery *delivery, const json_t *message)
{
    json_t *body = json_deep_copy(message);
    if (json_object_set_new(body, "text", json_string(delivery->message.body)) == 0 &&
        json_object_del(body, "body") == 0)
        delivery->json = json_dumps(body, JSON_COMPACT);
    json_decref(body);
    if (delivery->json == NULL)
        keep_error(delivery, CURLE_OUT_OF_MEMORY);
    append(delivery, "Content-Type: ", "application/json");
    SET(delivery, CURLOPT_POSTFIELDS, delivery->json);
}

static void prepare(struct delivery *delivery, const json_t *message)
{
    const struct alert_channel *channel = &delivery->channel;
    struct curl_blob ca = {(void *)channel->ca, strlen(channel->ca), CURL_BLOB_COPY};
    SET(delivery, CURLOPT_URL, channel->url);
    SET(delivery, CURLOPT_CONNECTTIMEOUT, (long)CONNECT_S);
    SET(delivery, CURLOPT_TIMEOUT, (long)TOTAL_S);
    SET(delivery, CURLOPT_WRITEFUNCTION, discard);
    if (ca.len > 0) {
        SET(delivery, CURLOPT_CAINFO_BLOB, &ca);
        SET(delivery, CURLOPT_CAPATH, NULL);
    }
    if (channel->type == ALERT_MAIL) {
        prepare_mail(delivery);
        return;
    }
    if (channel->type == ALERT_NTFY)
        prepare_ntfy(delivery);
    else
        prepare_webhook(delivery, message);
    if (channel->secret[0] != '\0')
        append(delivery, "Authorization: Bearer ", channel->secret);
    SET(delivery, CURLOPT_USERAGENT, "ppn/" PPN_VERSION);
    SET(delivery, CURLOPT_HTTPHEADER, delivery->list);
}

static enum ppn_error explain(const struct delivery *delivery, const char *detail,
                              struct ppn_failure *failure)
{
    CURLcode error = delivery->error;
    long status = 0;
    (void)curl_easy_getinfo(delivery->curl, CURLINFO_RESPONSE_CODE, &status);
    if (error == CURLE_LOGIN_DENIED)
        return ppn_fail(failure, PPN_ERROR_REFUSED, "the server refuses the user or the password");
    if (error == CURLE_USE_SSL_FAILED)
        return ppn_fail(failure, PPN_ERROR_REFUSED,
                        "the server does not offer STARTTLS, and nothing is sent without it");
    if (error != CURLE_OK)
        return ppn_fail(failure, PPN_ERROR_UNREACHABLE, "%s",
                        detail[0] != '\0' ? detail : curl_easy_strerror(error));
    if (status / 100 == 2)
        return PPN_OK;
    return ppn_fail(failure, PPN_ERROR_REFUSED, "the server answers with status %ld%s", status,
                    status / 100 == 3 ? ", and a redirect is not followed" : "");
}

/* The daemon has cleaned the texts. This is the place where it matters, so it is done again. */
static bool read_message(const json_t *object, struct alert_message *message)
{
    const char *subject = json_string_value(json_object_get(object, "subject"));
    const char *body = json_string_value(json_object_get(object, "body"));
    if (subject == NULL || body == NULL)
        return false;
    message->urgent = json_is_true(json_object_get(object, "urgent"));
    (void)ppn_text_copy(message->subject, sizeof(message->subject), subject);
    (void)ppn_text_copy(message->body, sizeof(message->body), body);
    alert_clean(message->subject);
    alert_clean(message->body);
    for (size_t i = 0; message->body[i] != '\0'; i++) {
        if (body[i] == '\n')
            message->body[i] = '\n';
    }
    return true;
}

enum ppn_error alert_deliver(const json_t *order, struct ppn_failure *failure)
{
    struct delivery delivery = {0};
    char detail[CURL_ERROR_SIZE] = "";
    const json_t *message = json_object_get(order, "message");
    if (alert_channel_read(json_object_get(order, "channel"), false, &delivery.channel, failure) !=
        PPN_OK)
        return failure->code;
    if (!read_message(message, &delivery.message))
        return ppn_fail(failure, PPN_ERROR_INVALID, "the message lacks its subject or its body");
    delivery.curl = curl_easy_init();
    if (delivery.curl == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "libcurl does not start");
    SET(&delivery, CURLOPT_ERRORBUFFER, detail);
    prepare(&delivery, message);
    if (delivery.error == CURLE_OK)
        delivery.error = curl_easy_perform(delivery.curl);
    enum ppn_error error = explain(&delivery, detail, failure);
    curl_easy_cleanup(delivery.curl);
    curl_slist_free_all(delivery.list);
    free(delivery.json);
    return error;
}
