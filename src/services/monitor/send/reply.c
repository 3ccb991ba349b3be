// SPDX-License-Identifier: ISC
#include "services/monitor/send/reply.h"

#include <string.h>

#include "lib/input/text.h"
#include "services/monitor/core/condition.h"

enum {
    CODE_SIZE = 4, /* "250 ", or "250-" if more lines follow */
    WORD_MAX = 13, /* "notifications" */
    CONSONANTS_MAX = 4,
    CHOSEN_KEY_MIN = 9,
    PIECE_MIN = 4 /* a shorter piece of a URL is not a key, and may occur in any word */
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

/* Whether the piece reads like "message" or "sendMessage", which is unlikely for a random key. */
static bool is_word(struct ppn_slice piece)
{
    size_t capitals = 0, consonants = 0;
    for (size_t i = 0; i < piece.size && consonants <= CONSONANTS_MAX; i++) {
        capitals += i > 0 && piece.data[i] < 'a';
        consonants = strchr("aeiouy", input_lower(piece.data[i])) != NULL ? 0 : consonants + 1;
    }
    return piece.size <= WORD_MAX && input_only(piece, INPUT_LETTERS) && capitals <= 1 &&
           consonants <= CONSONANTS_MAX;
}

static bool names_key(struct ppn_slice name)
{
    static const char *const parts[] = {"auth", "code",   "key", "pass",
                                        "pw",   "secret", "sig", "token"};
    bool found = false;
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++)
        found = found || input_find(name, parts[i]) < name.size;
    return found;
}

/* Marks each piece of the URL separately, since a server may echo only the key, or decode it. An
 * ordinary word counts as a key only in certain positions: as ntfy's topic, after a name like
 * "token", or if it is long and follows "hook". Any other word might be a key too, so it is hidden
 * where the server repeats it as part of the URL. */
static void mark_url(struct input_redaction *redaction, const struct alert_channel *channel)
{
    const char *at = strstr(channel->url, "://") + 3, *query = at + strcspn(at, "?");
    struct ppn_slice name =
        input_string(""); /* the parameter's name, or the previous piece of the path */
    for (at += strcspn(at, "/?"); *at != '\0';) {
        at += *at == '%' ? strnlen(at, 3) : 1;
        struct ppn_slice piece = ppn_slice(at, strspn(at, KEY_LETTERS));
        bool names_parameter = at[piece.size] == '=' && (at[-1] == '?' || at[-1] == '&');
        const char *end = at + piece.size;
        bool is_key = !is_word(piece) || names_key(name) ||
                      (channel->type == ALERT_NTFY && end + strspn(end, "/") == query) ||
                      (piece.size >= CHOSEN_KEY_MIN && input_find(name, "hook") < name.size);
        if (piece.size >= PIECE_MIN && !names_parameter)
            input_redact_mark(redaction, is_key ? piece : ppn_slice(at - 1, piece.size + 1));
        if (names_parameter || (at < query && (*end == '/' || !names_key(name))))
            name = piece;
        at += piece.size;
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
    struct input_redaction redaction = {.text = words, .cut = reply->size == ALERT_REPLY_MAX};
    input_redact_mark(&redaction, input_string(channel->secret));
    input_redact_mark(&redaction, input_string(reply->sent));
    mark_url(&redaction, channel);
    input_redact(&redaction);
    make_one_line(words);
}
