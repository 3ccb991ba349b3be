// SPDX-License-Identifier: ISC
#include <curl/curl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/host.h"
#include "lib/input/text.h"
#include "lib/os/os_address.h"
#include "lib/os/os_net.h"
#include "lib/os/os_random.h"
#include "ppn_version.h"
#include "services/monitor/core/message.h"
#include "services/monitor/send/channel.h"
#include "services/monitor/send/jobs.h"
#include "services/monitor/send/reply.h"
#include "services/monitor/send/webhook.h"

enum {
    CONNECT_S = 10, /* for TCP only: a mail server may delay its greeting to deter spam */
    HOST_MAX = 255,
    TOTAL_S = ALERT_SEND_S - 3, /* so that curl names the cause before it is killed */
    HEADER_MAX = ALERT_SECRET_MAX + 64,
    MAIL_MAX = 2 * ALERT_BODY_MAX + 2048
};

struct delivery {
    CURL *curl;
    struct alert_channel channel;
    struct alert_message message;
    struct curl_slist *list; /* the headers, or the recipients */
    CURLcode error;
    char detail[CURL_ERROR_SIZE];
    struct alert_reply reply;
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

static size_t on_body(char *bytes, size_t size, size_t count, void *context)
{
    alert_reply_add(context, ppn_slice(bytes, size * count));
    return size * count;
}

/* curl shows a mail server's replies only in its debug trace. */
static int on_trace(CURL *, curl_infotype type, char *bytes, size_t size, void *context)
{
    if (type == CURLINFO_HEADER_OUT)
        alert_reply_smtp_sent(context, ppn_slice(bytes, size));
    else if (type == CURLINFO_HEADER_IN)
        alert_reply_smtp_heard(context, ppn_slice(bytes, size));
    return 0;
}

static curl_off_t elapsed_ms(const struct delivery *delivery, CURLINFO until)
{
    curl_off_t us = 0;
    (void)curl_easy_getinfo(delivery->curl, until, &us);
    return (us + 999) / 1000;
}

/* Limits the TCP connect alone, since curl's own limit includes the greeting and the login. */
static int on_tick(void *context, curl_off_t, curl_off_t, curl_off_t, curl_off_t)
{
    const struct delivery *delivery = context;
    return elapsed_ms(delivery, CURLINFO_CONNECT_TIME_T) == 0 &&
           elapsed_ms(delivery, CURLINFO_TOTAL_TIME_T) > (curl_off_t)CONNECT_S * 1000;
}

/* EHLO needs a fully qualified name, or else an address in brackets (RFC 5321, 4.1.4). By default,
 * curl would send only the first part of the name. It takes the name to send from the path of the
 * URL. */
static void set_mail_url(struct delivery *delivery)
{
    char name[HOST_MAX + 1] = "", address[OS_ENDPOINT_TEXT] = "127.0.0.1";
    char url[ALERT_URL_MAX + HOST_MAX + 2];
    struct os_net_routes routes;
    (void)gethostname(name, HOST_MAX);
    if (strchr(name, '.') == NULL || input_begins(input_string(name), "localhost") ||
        !input_only(input_string(name), INPUT_LETTERS INPUT_DIGITS ".-")) {
        os_net_default_routes(&routes);
        if (!ppn_all_zero(routes.ipv4.source, sizeof(routes.ipv4.source)))
            os_address_text(routes.ipv4.source, address);
        (void)snprintf(name, sizeof(name), "%%5B%s%%5D", address);
    }
    (void)snprintf(url, sizeof(url), "%s/%s", delivery->channel.url, name);
    SET(delivery, CURLOPT_URL, url);
}

/* Dots need no escaping here: curl doubles a dot at the start of a line. */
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
    set_mail_url(delivery);
    SET(delivery, CURLOPT_VERBOSE, 1L);
    SET(delivery, CURLOPT_DEBUGFUNCTION, on_trace);
    SET(delivery, CURLOPT_DEBUGDATA, &delivery->reply);
    SET(delivery, CURLOPT_CONNECTTIMEOUT, (long)TOTAL_S);
    SET(delivery, CURLOPT_NOPROGRESS, 0L);
    SET(delivery, CURLOPT_XFERINFOFUNCTION, on_tick);
    SET(delivery, CURLOPT_XFERINFODATA, delivery);
    SET(delivery, CURLOPT_USE_SSL, (long)CURLUSESSL_ALL);
    SET(delivery, CURLOPT_MAIL_FROM, channel->from);
    SET(delivery, CURLOPT_MAIL_RCPT, delivery->list);
    SET(delivery, CURLOPT_UPLOAD, 1L);
    SET(delivery, CURLOPT_READFUNCTION, read_mail);
    SET(delivery, CURLOPT_READDATA, delivery);
    if (channel->user[0] != '\0') {
        SET(delivery, CURLOPT_USERNAME, channel->user);
        SET(delivery, CURLOPT_PASSWORD, channel->secret);
        /* curl prefers Kerberos and NTLM, which Exchange offers to every user but allows for only a
         * few. */
        SET(delivery, CURLOPT_LOGIN_OPTIONS, "AUTH=PLAIN;AUTH=LOGIN");
    }
}

static void prepare_ntfy(struct delivery *delivery)
{
    append(delivery, "Title: ", delivery->message.subject);
    append(delivery, "Priority: ", delivery->message.urgent ? "high" : "default");
    append(delivery, "Content-Type: ", "text/plain");
    SET(delivery, CURLOPT_POSTFIELDS, delivery->message.body);
}

static void prepare_webhook(struct delivery *delivery, const json_t *message)
{
    json_t *body = alert_webhook_body(delivery->channel.url, &delivery->message, message);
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
    SET(delivery, CURLOPT_ERRORBUFFER, delivery->detail);
    SET(delivery, CURLOPT_WRITEFUNCTION, on_body);
    SET(delivery, CURLOPT_WRITEDATA, &delivery->reply);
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

static bool found_no_mechanism(const struct delivery *delivery)
{
    return delivery->error == CURLE_LOGIN_DENIED && !delivery->reply.tried_login;
}

static void perform(struct delivery *delivery)
{
    if (delivery->error == CURLE_OK)
        delivery->error = curl_easy_perform(delivery->curl);
    long left_ms = TOTAL_S * 1000L - (long)elapsed_ms(delivery, CURLINFO_TOTAL_TIME_T);
    if (!found_no_mechanism(delivery) || left_ms <= 0)
        return;
    delivery->error = CURLE_OK;
    delivery->reply = (struct alert_reply){0};
    SET(delivery, CURLOPT_TIMEOUT_MS, left_ms);
    SET(delivery, CURLOPT_LOGIN_OPTIONS, "AUTH=CRAM-MD5;AUTH=DIGEST-MD5;AUTH=NTLM");
    if (delivery->error == CURLE_OK)
        delivery->error = curl_easy_perform(delivery->curl);
}

static enum ppn_error explain_connection(const struct delivery *delivery,
                                         struct ppn_failure *failure)
{
    const char *detail = delivery->detail;
    /* OpenSSL has read plain text as a TLS record. */
    if (delivery->error == CURLE_SSL_CONNECT_ERROR && !delivery->reply.heard &&
        (strstr(detail, "wrong version number") != NULL ||
         strstr(detail, "packet length too long") != NULL))
        return ppn_fail(failure, PPN_ERROR_REFUSED, "the server does not begin with TLS; %s",
                        delivery->channel.type == ALERT_MAIL
                            ? "use port 465, or for STARTTLS add the channel without --tls"
                            : "check the port, and whether its URL begins with http://");
    return ppn_fail(failure, PPN_ERROR_UNREACHABLE, "%s",
                    detail[0] != '\0' ? detail : curl_easy_strerror(delivery->error));
}

static enum ppn_error explain_mail(const struct delivery *delivery, const char *words,
                                   struct ppn_failure *failure)
{
    const struct alert_reply *reply = &delivery->reply;
    CURLcode error = delivery->error;
    bool gmail = error == CURLE_LOGIN_DENIED && strstr(words, " gsmtp") != NULL;
    if (error == CURLE_OK)
        return PPN_OK;
    if (alert_reply_smtp_refuses(reply))
        return ppn_fail(failure, PPN_ERROR_REFUSED, "the server refuses %s%s: %s",
                        reply->step != NULL ? reply->step : "the connection",
                        gmail ? " (Gmail accepts only an app password)" : "", words);
    if (found_no_mechanism(delivery))
        return ppn_fail(failure, PPN_ERROR_REFUSED,
                        "the server offers no login by password, only %s; use another mail account",
                        reply->mechanisms);
    if (error == CURLE_USE_SSL_FAILED)
        return ppn_fail(failure, PPN_ERROR_REFUSED,
                        "the server does not offer STARTTLS, and nothing is sent without it");
    if (error == CURLE_ABORTED_BY_CALLBACK)
        return ppn_fail(failure, PPN_ERROR_UNREACHABLE,
                        "no connection to the server within %d s; check its name and port, and "
                        "whether this machine's provider blocks mail",
                        CONNECT_S);
    if (error == CURLE_OPERATION_TIMEDOUT && !reply->heard)
        return ppn_fail(failure, PPN_ERROR_UNREACHABLE,
                        "the server sends no greeting within %d s%s", TOTAL_S,
                        input_begins(input_string(delivery->channel.url), "smtp:")
                            ? "; if it expects TLS from the start, add the channel with --tls"
                            : "");
    return explain_connection(delivery, failure);
}

static enum ppn_error explain(const struct delivery *delivery, struct ppn_failure *failure)
{
    char words[ALERT_REPLY_MAX + 1];
    long status = 0;
    alert_reply_words(&delivery->reply, &delivery->channel, words);
    if (delivery->channel.type == ALERT_MAIL)
        return explain_mail(delivery, words, failure);
    if (delivery->error != CURLE_OK)
        return explain_connection(delivery, failure);
    (void)curl_easy_getinfo(delivery->curl, CURLINFO_RESPONSE_CODE, &status);
    if (status / 100 == 2)
        return PPN_OK;
    if (status / 100 == 3) /* the body may name the new URL, and so a secret */
        return ppn_fail(failure, PPN_ERROR_REFUSED,
                        "the server answers with status %ld, and a redirect is not followed",
                        status);
    return ppn_fail(failure, PPN_ERROR_REFUSED, "the server answers with status %ld%s%s", status,
                    words[0] != '\0' ? ": " : "", words);
}

/* The daemon has sanitized the texts, but they go into headers here, so it is done again. */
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
    const json_t *message = json_object_get(order, "message");
    if (alert_channel_read(json_object_get(order, "channel"), false, &delivery.channel, failure) !=
        PPN_OK)
        return failure->code;
    if (ppn_host_check_stored(delivery.channel.url, failure) != PPN_OK)
        return failure->code;
    if (!read_message(message, &delivery.message))
        return ppn_fail(failure, PPN_ERROR_INVALID, "the message has no subject or no body");
    delivery.curl = curl_easy_init();
    if (delivery.curl == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "libcurl cannot be initialised");
    prepare(&delivery, message);
    perform(&delivery);
    enum ppn_error error = explain(&delivery, failure);
    curl_easy_cleanup(delivery.curl);
    curl_slist_free_all(delivery.list);
    free(delivery.json);
    return error;
}
