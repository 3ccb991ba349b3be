// SPDX-License-Identifier: ISC
#pragma once

/* The text of an alert message. It is printable ASCII, except for the newlines of the body,
 * whatever members have put into names and notes. */

#include "services/monitor/core/notifier.h"

enum {
    ALERT_HEADLINE_MAX = 127,
    ALERT_SUBJECT_MAX = 255,
    ALERT_BODY_MAX = 3999 /* ntfy turns more than 4096 bytes into an attachment */
};

struct alert_message {
    char subject[ALERT_SUBJECT_MAX + 1];
    char body[ALERT_BODY_MAX + 1];
    bool urgent; /* at least one condition still holds */
};

/* The kind's name for programs, such as "disk-full". It is NULL for a kind of a later version. */
const char *alert_kind_name(const struct alert_key *key);
/* Writes a headline such as "web has no replica", or "over: web had no replica". The kind must have
 * a name. */
void alert_headline(const struct alert_key *key, uint64_t level, const char *name, bool over,
                    char text[static ALERT_HEADLINE_MAX + 1]);

/* Writes the message for the chosen changes, of which there must be at least one. Changes that do
 * not fit are only counted. */
void alert_message_of(const struct alert_notifier *notifier, const char *pool, const char *sender,
                      struct alert_message *message);
void alert_test_message(const char *pool, const char *sender, struct alert_message *message);
