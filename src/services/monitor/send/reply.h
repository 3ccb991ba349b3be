// SPDX-License-Identifier: ISC
#pragma once

/* Extracts the text of a server's refusal. Every member and viewer sees it, so any of the channel's
 * secrets that the server echoes are masked. Pure. */

#include "lib/base/slice.h"
#include "lib/input/redact.h"
#include "services/monitor/send/channel.h"

enum { ALERT_REPLY_MAX = INPUT_REDACT_MAX }; /* the rest of a reply is dropped */

/* The caller zeroes it before use. */
struct alert_reply {
    char text[ALERT_REPLY_MAX + 1];
    size_t size;
    /* The rest is for SMTP, where `text` is the reply to the last command before QUIT. */
    const char *step; /* what that command asked for, such as "the sender"; NULL if none was sent */
    bool heard, tried_login, quit;
    char mechanisms[128];           /* the AUTH mechanisms that the server offers */
    char sent[ALERT_REPLY_MAX + 1]; /* the last word of the login, which is a secret in base64 */
};

/* Adds a piece of the body of an HTTP response. */
void alert_reply_add(struct alert_reply *reply, struct ppn_slice bytes);
/* These record one SMTP command that was sent, and whole lines that the server answered. */
void alert_reply_smtp_sent(struct alert_reply *reply, struct ppn_slice command);
void alert_reply_smtp_heard(struct alert_reply *reply, struct ppn_slice lines);
bool alert_reply_smtp_refuses(const struct alert_reply *reply);

/* Writes one line of printable ASCII: the message of JSON, the title of HTML, or else all text. */
void alert_reply_words(const struct alert_reply *reply, const struct alert_channel *channel,
                       char words[static ALERT_REPLY_MAX + 1]);
