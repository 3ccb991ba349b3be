// SPDX-License-Identifier: ISC
#pragma once

/* One line of the history: who did what, and how it ended. The same JSON is stored, sent to members
 * and shown to people. Pure. */

#include <jansson.h>
#include <stdint.h>

#include "api/api_actor.h"
#include "lib/base/error.h"
#include "lib/base/id.h"
#include "lib/base/time.h"

enum { HISTORY_ACTION_MAX = 31, HISTORY_MESSAGE_MAX = 255 };

enum history_result {
    HISTORY_RUNNING,
    HISTORY_DONE,
    HISTORY_FAILED,
    HISTORY_CANCELLED,
    HISTORY_UNKNOWN /* the client or the daemon went away before the answer */
};

struct history_entry {
    uint64_t number; /* counted from 1 on the node that stores it; 0 if not written yet */
    int64_t unix_ms;
    struct api_actor actor;      /* `via` is empty if PPN acted automatically */
    char node[PPN_NAME_MAX + 1]; /* where the request was made */
    char action[HISTORY_ACTION_MAX + 1], subject[PPN_NAME_MAX + 1];
    enum history_result result;
    /* the code and message of its error, or "" */
    char code[HISTORY_ACTION_MAX + 1], message[HISTORY_MESSAGE_MAX + 1];
    char note[HISTORY_MESSAGE_MAX + 1]; /* what exactly was done, or "" */
    char task[PPN_UUID_TEXT];           /* the ID of its task, or "" */
    char item[PPN_NAME_MAX + 1];        /* the folder or login that an app's action names, or "" */
    bool within_item;                   /* the action applied to a path inside the item */
    bool approved; /* it was refused for lack of a passkey, which then approved it */
};

/* Copies the characters that fit. Control characters, those that reverse text, and bytes that are
 * not UTF-8 become '?'. NULL counts as "". */
void history_text(char *to, size_t capacity, const char *from);

/* `stored_on` gives the entry its id and the field "on". Returns NULL if memory runs out. */
json_t *history_entry_json(const struct history_entry *entry, const struct ppn_node_id *stored_on,
                           const char *stored_on_name);
/* Returns false if this is not an entry. Strings are sanitised, and a result that only a newer
 * version knows is read as UNKNOWN. */
bool history_entry_read(const json_t *json, struct history_entry *entry);

/* Recent attempts to open a console or SSH session. Tools open SSH again for each command, and the
 * web UI keeps retrying a refused console. Recording each would flood the history. */
enum { HISTORY_SESSIONS_MAX = 16, HISTORY_SAME_SESSION_S = 600 };
struct history_sessions {
    struct history_session {
        struct history_entry entry;
        struct ppn_instant until;
    } all[HISTORY_SESSIONS_MAX];
};

/* Returns true if the same user tried the same thing recently, with the same result. A series of
 * failures counts as one session, however long it lasts. */
bool history_session_repeats(struct history_sessions *sessions, const struct history_entry *entry,
                             struct ppn_instant now);
/* Ends the series that this entry stands for, so that the next attempt is recorded. */
void history_session_end(struct history_sessions *sessions, const struct history_entry *entry);
