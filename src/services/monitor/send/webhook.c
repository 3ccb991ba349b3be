// SPDX-License-Identifier: ISC
#include "services/monitor/send/webhook.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#include "lib/input/text.h"
#include "services/monitor/send/channel.h"

_Static_assert(ALERT_BODY_MAX <= 4000, "Google Chat, Telegram and Discord take about 4096 bytes");

struct post {
    const char *url;
    const struct alert_message *message;
    const json_t *fields;
};

/* Mattermost and Rocket.Chat show "text", and ignore the other fields. */
static json_t *generic(const struct post *post)
{
    json_t *body = json_deep_copy(post->fields);
    if (json_object_set_new(body, "text", json_string(post->message->body)) == 0 &&
        json_object_del(body, "body") == 0)
        return body;
    json_decref(body);
    return NULL;
}

/* Google Chat refuses any other field. It and Slack read <...> as a link or a mention. */
static json_t *text_only(const struct post *post)
{
    char text[ALERT_BODY_MAX + 1];
    memcpy(text, post->message->body, sizeof(text));
    for (char *at = text; (at = strpbrk(at, "<>")) != NULL;)
        *at = *at == '<' ? '(' : ')';
    return json_pack("{s:s}", "text", text);
}

/* "content" holds only 2000 characters, so the body goes into an embed. */
static json_t *discord(const struct post *post)
{
    return json_pack("{s:s,s:[{s:s}],s:{s:[]}}", "content", post->message->subject, "embeds",
                     "description", post->message->body, "allowed_mentions", "parse");
}

static json_t *telegram(const struct post *post)
{
    static const char key[] = "chat_id=";
    char chat[ALERT_URL_MAX + 1] = "";
    const char *id = strstr(post->url, key);
    if (id != NULL) {
        id += strlen(key);
        bool escaped = strncmp(id, "%40", 3) == 0; /* the @ of a channel's name */
        id += escaped ? 3 : 0;
        (void)snprintf(chat, sizeof(chat), "%s%.*s", escaped ? "@" : "", (int)strcspn(id, "&"), id);
    }
    return json_pack("{s:s,s:s}", "chat_id", chat, "text", post->message->body);
}

/* A Teams workflow posts only Adaptive Cards. Other workflows have the same kind of URL and may
 * read the generic fields, so those are kept. A TextRun, unlike a TextBlock, is not parsed as
 * Markdown. */
static json_t *teams(const struct post *post)
{
    json_t *body = generic(post), *lines = json_array();
    for (struct ppn_slice rest = input_string(post->message->body); rest.size > 0;) {
        struct ppn_slice line = input_line(&rest);
        if (line.size > 0)
            (void)json_array_append_new(lines, json_pack("{s:s,s:[{s:s,s:s%}]}", "type",
                                                         "RichTextBlock", "inlines", "type",
                                                         "TextRun", "text", line.data, line.size));
    }
    json_t *card =
        json_pack("{s:s,s:[{s:s,s:n,s:{s:s,s:s,s:s,s:o}}]}", "type", "message", "attachments",
                  "contentType", "application/vnd.microsoft.card.adaptive", "contentUrl", "content",
                  "$schema", "http://adaptivecards.io/schemas/adaptive-card.json", "type",
                  "AdaptiveCard", "version", "1.2", "body", lines);
    if (json_object_update_new(body, card) == 0)
        return body;
    json_decref(body);
    return NULL;
}

json_t *alert_webhook_body(const char *url, const struct alert_message *message,
                           const json_t *fields)
{
    static const struct {
        const char *host, *path;
        json_t *(*body)(const struct post *post);
    } services[] = {{"hooks.slack.com", "/services/*", text_only},
                    {"chat.googleapis.com", "*", text_only},
                    {"discord.com", "*/slack", text_only},
                    {"discordapp.com", "*/slack", text_only},
                    {"discord.com", "*", discord},
                    {"discordapp.com", "*", discord},
                    {"*.discord.com", "*", discord},
                    {"api.telegram.org", "*", telegram},
                    {"*.logic.azure.com", "*", teams},
                    {"*.api.powerplatform.com", "*", teams}};
    const struct post post = {url, message, fields};
    char host[ALERT_URL_MAX + 1], path[ALERT_URL_MAX + 1];
    const char *start = strstr(url, "://") + 3, *rest = start + strcspn(start, "/?");
    (void)input_copy(host, sizeof(host), ppn_slice(start, strcspn(start, ":/?")));
    (void)input_copy(path, sizeof(path), ppn_slice(rest, strcspn(rest, "?")));
    for (size_t i = 0; i < sizeof(services) / sizeof(services[0]); i++) {
        if (fnmatch(services[i].host, host, FNM_CASEFOLD) == 0 &&
            fnmatch(services[i].path, path, 0) == 0)
            return services[i].body(&post);
    }
    return generic(&post);
}
