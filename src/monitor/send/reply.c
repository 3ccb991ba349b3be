// SPDX-License-Identifier: ISC
#include "monitor/send/reply.h"

#include <string.h>

#include "input/text.h"
#include "monitor/core/condition.h"

enum {
    CODE_SIZE = 4, /* "250 ", or "250-" if more lines follow */
    PIECE_MIN = 4  /* a shorter piece of a URL is no key, and may be part of any word */
};

#define KEY_LETTERS INPUT_LETTERS INPUT_DIGITS "_-"

static const char login[] = "the login";

void alert_reply_add(struct alert_reply *reply, struct ppn_slice bytes)
{
    (void)input_copy(reply->text + reply->size, sizeof(reply->text) - reply->size, bytes);
    reply->size = strlen(reply->text);
}

void alert_reply_smtp_sent(struct alert_reply *reply, struct ppn_slice command)
{
    static const char *const steps[][2] = {
        {"EHLO ", "the greeting"},    {"STARTTLS\r", "STARTTLS"},    {"AUTH ", login},
        {"MAIL FROM:", "the sender"}, {"RCPT TO:", "the recipient"}, {"DATA\r", "the message"}};
    reply->quit = reply->quit || input_begins(command, "QUIT\r");
    if (reply->quit)
        return;
    for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
        if (input_begins(command, steps[i][0]))
            reply->step = steps[i][1];
    }
    reply->text[reply->size = 0] = '\0';
    if (reply->step != login)
        return;
    reply->tried_login = true;
    if (input_begins(command, "AUTH ")) {
        (void)input_word(&command);
        (void)input_word(&command); /* the mechanism */
    }
    (void)input_copy(reply->sent, sizeof(reply->sent), input_word(&command));
}

void alert_reply_smtp_heard(struct alert_reply *reply, struct ppn_slice lines)
{
    while (lines.size > 0 && !reply->quit) {
        struct ppn_slice line = input_trim(input_line(&lines));
        struct ppn_slice code = ppn_slice(line.data, line.size < CODE_SIZE ? line.size : CODE_SIZE);
        struct ppn_slice text = input_after(line, code.size), rest = text;
        struct ppn_slice status = input_word(&rest); /* such as 5.7.1, which each line repeats */
        reply->heard = true;
        if (input_begins(text, "AUTH "))
            (void)input_copy(reply->mechanisms, sizeof(reply->mechanisms), input_trim(rest));
        code.size -= code.size == CODE_SIZE;
        if (code.size == 0)
            continue;
        if (reply->size >= code.size && memcmp(reply->text, code.data, code.size) == 0) {
            text = input_only(status, INPUT_DIGITS ".") ? rest : text;
        } else {
            reply->size = 0;
            alert_reply_add(reply, code);
        }
        alert_reply_add(reply, input_string(" "));
        alert_reply_add(reply, text);
    }
    alert_clean(reply->mechanisms);
}

bool alert_reply_smtp_refuses(const struct alert_reply *reply)
{
    return reply->text[0] == '4' || reply->text[0] == '5';
}

/* The fields in which the chat services and ntfy give their reason. */
static const char *message_of(const json_t *json)
{
    static const char *const keys[] = {"description", "message", "error"};
    const json_t *inner = json_object_get(json, "error");
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        const json_t *value = json_object_get(json_is_object(inner) ? inner : json, keys[i]);
        if (json_is_string(value))
            return json_string_value(value);
    }
    return NULL;
}

static struct ppn_slice title_of(struct ppn_slice page)
{
    static const char tag[] = "<title>";
    size_t at = input_find(page, tag);
    page = input_after(page, at < page.size ? at + strlen(tag) : at);
    return ppn_slice(page.data, input_find(page, "<"));
}

/* All secrets are marked before any is replaced, since one may be part of another. */
struct marks {
    const char *words;
    bool cut; /* the text was cut off, perhaps within a secret */
    bool hidden[ALERT_REPLY_MAX];
};

static void hide(struct marks *marks, struct ppn_slice secret)
{
    for (size_t at = 0, left = strlen(marks->words); secret.size > 0 && left > 0; at++, left--) {
        size_t size = marks->cut && left < secret.size ? left : secret.size;
        if (size <= left && memcmp(marks->words + at, secret.data, size) == 0)
            memset(marks->hidden + at, true, size);
    }
}

static void replace_hidden(char *words, const bool *hidden)
{
    char *to = words;
    for (size_t at = 0; words[at] != '\0'; at++) {
        if (!hidden[at])
            *to++ = words[at];
        else if (at == 0 || !hidden[at - 1])
            *to++ = '*';
    }
    *to = '\0';
}

/* Masks each piece of the URL's path separately, since a server may echo only the key, or decode it. */
static void hide_path(struct marks *marks, const char *url)
{
    const char *at = strstr(url, "://") + 3;
    for (at += strcspn(at, "/?"); *at != '\0';) {
        at += *at == '%' ? strnlen(at, 3) : 1;
        size_t size = strspn(at, KEY_LETTERS);
        bool names_parameter = at[size] == '=' && (at[-1] == '?' || at[-1] == '&');
        if (size >= PIECE_MIN && !names_parameter)
            hide(marks, ppn_slice(at, size));
        at += size;
    }
}

static void make_one_line(char *words)
{
    char *to = words;
    for (struct ppn_slice rest = input_string(words), word; (word = input_word(&rest)).size > 0;) {
        if (to != words)
            *to++ = ' ';
        memmove(to, word.data, word.size);
        to += word.size;
    }
    *to = '\0';
    alert_clean(words);
}

void alert_reply_words(const struct alert_reply *reply, const struct alert_channel *channel,
                       char words[static ALERT_REPLY_MAX + 1])
{
    struct ppn_slice text = input_trim(input_string(reply->text));
    json_t *json = json_loads(reply->text, 0, NULL);
    if (message_of(json) != NULL)
        text = input_string(message_of(json));
    else if (input_begins(text, "<"))
        text = title_of(text);
    (void)input_copy(words, ALERT_REPLY_MAX + 1, text);
    json_decref(json);
    struct marks marks = {.words = words, .cut = reply->size == ALERT_REPLY_MAX};
    hide(&marks, input_string(channel->secret));
    hide(&marks, input_string(reply->sent));
    hide_path(&marks, channel->url);
    replace_hidden(words, marks.hidden);
    make_one_line(words);
}
