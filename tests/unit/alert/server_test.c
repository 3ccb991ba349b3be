// SPDX-License-Identifier: ISC

/* Tests what servers receive, and what is shown of their replies. tests/system/monitor/alerts tests
 * the delivery. */

#include <criterion/criterion.h>
#include <stdio.h>

#include "lib/base/random.h"
#include "lib/input/text.h"
#include "services/monitor/send/reply.h"
#include "services/monitor/send/webhook.h"

#define GENERIC "{'subject':'S','pool':'shop','text':'a <!b>\\n\\nc\\n'"
#define DISCORD                                                                                    \
    "{'content':'S','embeds':[{'description':'a "                                                  \
    "<!b>\\n\\nc\\n'}],'allowed_mentions':{'parse':[]}}"
#define TEXT_ONLY  "{'text':'a (!b)\\n\\nc\\n'}"
#define LINE(text) "{'type':'RichTextBlock','inlines':[{'type':'TextRun','text':'" text "'}]}"
#define TEAMS                                                                                      \
    GENERIC ",'type':'message','attachments':[{'contentType':"                                     \
            "'application/vnd.microsoft.card.adaptive','contentUrl':null,'content':{'$schema':"    \
            "'http://adaptivecards.io/schemas/adaptive-card.json','type':'AdaptiveCard',"          \
            "'version':'1.2','body':[" LINE("a <!b>") "," LINE("c") "]}}]}"

Test(webhook, each_chat_service_gets_its_own_form)
{
    static const char *const cases[][2] = {
        {"https://chat.example.org/hooks/key", GENERIC "}"},
        {"https://example.org/api/webhooks/discord.com", GENERIC "}"},
        {"https://discord.com.example.org?a=.logic.azure.com", GENERIC "}"},
        {"https://hooks.slack.com/triggers/T/1/key", GENERIC "}"},
        {"https://hooks.slack.com/services/T/B/key", TEXT_ONLY},
        {"https://chat.googleapis.com/v1/spaces/A/messages?key=k&token=t", TEXT_ONLY},
        {"https://discord.com/api/webhooks/1/key/slack?wait=true", TEXT_ONLY},
        {"https://Discord.com:443/api/webhooks/1/key?thread_id=2", DISCORD},
        {"https://ptb.discord.com/api/webhooks/1/key", DISCORD},
        {"https://discordapp.com/api/webhooks/1/key", DISCORD},
        {"https://api.telegram.org/bot1:key/sendMessage?chat_id=-100&message_thread_id=2",
         "{'chat_id':'-100','text':'a <!b>\\n\\nc\\n'}"},
        {"https://api.telegram.org/bot1:key/sendMessage?chat_id=%40shop",
         "{'chat_id':'@shop','text':'a <!b>\\n\\nc\\n'}"},
        {"https://prod-1.westeurope.logic.azure.com:443/workflows/1?sig=key", TEAMS},
        {"https://default1.0a.environment.api.powerplatform.com:443/powerautomate/1", TEAMS}};
    const struct alert_message message = {.subject = "S", .body = "a <!b>\n\nc\n"};
    json_t *fields = json_pack("{s:s,s:s,s:s}", "subject", "S", "body", "", "pool", "shop");
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        json_t *body = alert_webhook_body(cases[i][0], &message, fields);
        char *text = json_dumps(body, JSON_COMPACT);
        for (char *at = text; (at = strchr(at, '"')) != NULL;)
            *at = '\'';
        cr_expect_str_eq(text, cases[i][1], "%s: %s", cases[i][0], text);
        free(text);
        json_decref(body);
    }
    json_decref(fields);
}

static char words[ALERT_REPLY_MAX + 1];
static const struct alert_channel hook = {
    .url = "https://h.test/bot12:path-key/x?chat_id=7&sig=query%2Bvalue=", .secret = "tk_hush"};

Test(reply, of_http_gives_the_reason_without_secrets)
{
    static const char *const cases[][2] = {
        {"channel_is_archived\n", "channel_is_archived"},
        {"{\"message\": \"Unknown Webhook\", \"code\": 10015}", "Unknown Webhook"},
        {"{\"ok\":false,\"description\":\"chat_id is empty\"}", "chat_id is empty"},
        {"{\"error\":{\"code\":400,\"message\":\"No\\n  space\"}}", "No space"},
        {"{\"code\":40301,\"error\":\"forbidden\"}", "forbidden"},
        {"{\"embeds\": [\"0\"]}", "{\"embeds\": [\"0\"]}"},
        {"\n<html><TITLE>502 Bad Gateway</TITLE><p>more", "502 Bad Gateway"},
        {"<p>no title", ""},
        {"\033[2Jb\xc3\xb6se", "?[2Jb??se"},
        {"Cannot POST /bot12:path-key/x?sig=query+value as tk_hush",
         "Cannot POST /*:*/x?sig=*+* as *"}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct alert_reply reply = {0};
        alert_reply_add(&reply, input_string(cases[i][0]));
        alert_reply_words(&reply, &hook, words);
        cr_expect_str_eq(words, cases[i][1]);
    }
}

Test(reply, hides_a_key_that_contains_another_piece_of_the_url)
{
    const struct alert_channel channel = {.url = "https://h.test/webhook/shop-webhook-8f3a",
                                          .secret = ""};
    struct alert_reply reply = {0};
    alert_reply_add(&reply, input_string("POST shop-webhook-8f3a is not registered"));
    alert_reply_words(&reply, &channel, words);
    cr_expect_str_eq(words, "POST * is not registered");
}

Test(reply, hides_keys_but_no_ordinary_word)
{
    static const struct {
        const char *url, *secret, *said, *shown;
        bool ntfy;
    } cases[] = {
        {"https://h/message?token=A1b2", "", "the field message is required", NULL, false},
        {"https://h/api/webhooks/text?format=json", "", "webhooks need text in json", NULL, false},
        {"https://h/bot1:k3y9/sendMessage", "", "sendMessage: bad k3y9", "sendMessage: bad *",
         false},
        {"https://h/notify?apikey=sesame&to=sales", "", "sesame may not notify sales",
         "* may not notify sales", false},
        {"https://h/webhook/swordfish", "", "no webhook swordfish", "no webhook *", false},
        {"https://h/xkqzvtbe/aBeCiDo/onetwothreefour", "", "xkqzvtbe aBeCiDo onetwothreefour",
         "* * *", false},
        {"https://h/ntfy/shop", "", "ntfy: shop is no workshop", "ntfy: * is no workshop", true},
        {"https://h/shop/", "", "shop is reserved", "* is reserved", true},
        {"https://h/hooks/sesame?k=tulip", "", "Cannot POST /hooks/sesame?k=tulip",
         "Cannot POST *?k*", false},
        {"https://h/token/blue%20horse/send", "", "blue horse may not send", "* * may not send",
         false},
        {"https://h", "pass", "password pass, %3Dpass\\npass", "password *, %3D*\\n*", false},
        {"https://h", "53", "535 wrong: 53", "535 wrong: *", false}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct alert_channel channel = {.type = cases[i].ntfy ? ALERT_NTFY : ALERT_WEBHOOK,
                                        .url = cases[i].url,
                                        .secret = cases[i].secret};
        struct alert_reply reply = {0};
        alert_reply_add(&reply, input_string(cases[i].said));
        alert_reply_words(&reply, &channel, words);
        cr_expect_str_eq(words, cases[i].shown != NULL ? cases[i].shown : cases[i].said, "%s",
                         words);
    }
}

Test(reply, hides_a_secret_that_the_limit_cuts)
{
    char text[ALERT_REPLY_MAX + sizeof("h")];
    struct alert_reply reply = {0};
    (void)snprintf(text, sizeof(text), "no%*s", ALERT_REPLY_MAX - 1, "tk_hush");
    alert_reply_add(&reply, input_string(text));
    alert_reply_words(&reply, &hook, words);
    cr_expect_str_eq(words, "no *");
}

Test(reply, in_any_pieces_shows_no_secret)
{
    static const char *const pieces[] = {"tk_",  "hush", "tk_hush", "path-key", "path-",
                                         "\r\n", "<",    "<title>", " ",        "\xff"};
    struct ppn_random chance;
    ppn_random_init(&chance, 1);
    for (int round = 0; round < 200; round++) {
        struct alert_reply reply = {0};
        for (uint64_t left = ppn_random_below(&chance, 1200); left > 0; left--)
            alert_reply_add(&reply, input_string(pieces[ppn_random_below(&chance, 10)]));
        alert_reply_words(&reply, &hook, words);
        cr_assert(strstr(words, "tk_hush") == NULL && strstr(words, "path-key") == NULL &&
                  strpbrk(words, "\r\n\xff") == NULL);
    }
}

static void talk(struct alert_reply *reply, const char *command, const char *lines)
{
    alert_reply_smtp_sent(reply, input_string(command));
    alert_reply_smtp_heard(reply, input_string(lines));
    alert_reply_words(reply, &(struct alert_channel){.url = "smtp://h", .secret = "hush"}, words);
}

Test(reply, of_smtp_is_that_to_the_last_command_before_quit)
{
    struct alert_reply reply = {0};
    talk(&reply, "EHLO a.test\r\n", "250-h\r\n250-AUTH GSSAPI LOGIN\r\n250 SIZE\r\n");
    cr_expect_str_eq(reply.mechanisms, "GSSAPI LOGIN");
    cr_expect_not(alert_reply_smtp_refuses(&reply) || reply.tried_login);
    talk(&reply, "AUTH LOGIN\r\n", "504 LOGIN is off\r\n");
    cr_expect_str_eq(words, "504 LOGIN is off");
    talk(&reply, "aHVzaA==\r\n", "500 what is aHVzaA== or hush?\r\n");
    cr_expect_str_eq(words, "500 what is * or *?");
    cr_expect_str_eq(reply.step, "the login");
    talk(&reply, "DATA\r\n", "354 go on\r\n554-5.2.252 Not as\r\n554 5.2.252 that address\r\n");
    talk(&reply, "QUIT\r\n", "221 bye\r\n");
    cr_expect(alert_reply_smtp_refuses(&reply));
    cr_expect_str_eq(words, "554 5.2.252 Not as that address");
    cr_expect_str_eq(reply.step, "the message");
}
