// SPDX-License-Identifier: ISC
#include "services/history/json/history_entry.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/json.h"
#include "lib/input/file_name.h"
#include "lib/input/text.h"

enum { NODE_ID_BYTES = 4 /* bytes of the node's id that are part of an entry's id */ };

/* A member may send any time value, and a browser throws an error for a time that it cannot
 * show. */
#define YEAR_10000_MS INT64_C(253402300800000)

static const char *const results[] = {[HISTORY_RUNNING] = "running",
                                      [HISTORY_DONE] = "done",
                                      [HISTORY_FAILED] = "failed",
                                      [HISTORY_CANCELLED] = "cancelled",
                                      [HISTORY_UNKNOWN] = "unknown"};

void history_text(char *to, size_t capacity, const char *from)
{
    struct ppn_slice text = input_string(from != NULL ? from : "");
    if (text.size >= capacity) {
        text.size = capacity - 1;
        while (text.size > 1 && (text.data[text.size] & 0xc0) == 0x80) /* inside a character */
            text.size--;
    }

    (void)input_copy(to, capacity, text);
    input_clean(to);
}

static const char *or_null(const char *text)
{
    return text[0] != '\0' ? text : NULL;
}

json_t *history_entry_json(const struct history_entry *entry, const struct ppn_node_id *stored_on,
                           const char *stored_on_name)
{
    char prefix[PPN_HEX_MAX];
    ppn_hex(stored_on->bytes, NODE_ID_BYTES, prefix);
    json_t *error = entry->code[0] != '\0' ? json_pack("{ss ss*}", "code", entry->code, "message",
                                                       or_null(entry->message))
                                           : NULL;
    return json_pack("{so sI ss ss ss ss ss ss so* ss* ss* ss* ss* so* so*}", "id",
                     json_sprintf("%s-%llu", prefix, (unsigned long long)entry->number),
                     "time_unix_ms", (json_int_t)entry->unix_ms, "who", entry->actor.who, "via",
                     entry->actor.via[0] != '\0' ? entry->actor.via : "pool", "node", entry->node,
                     "action", entry->action, "subject", entry->subject, "result",
                     results[entry->result], "error", error, "task", or_null(entry->task), "on",
                     strcmp(stored_on_name, entry->node) != 0 ? stored_on_name : NULL, "note",
                     or_null(entry->note), "item", or_null(entry->item), "within_item",
                     entry->within_item ? json_true() : NULL, "approved",
                     entry->approved ? json_true() : NULL);
}

bool history_entry_read(const json_t *json, struct history_entry *entry)
{
    const json_t *error = json_object_get(json, "error");
    const char *dash = strchr(ppn_json_text(json, "id"), '-');
    struct ppn_request_id task;
    *entry =
        (struct history_entry){.number = dash != NULL ? strtoull(dash + 1, NULL, 10) : 0,
                               .unix_ms = json_integer_value(json_object_get(json, "time_unix_ms")),
                               .result = HISTORY_UNKNOWN};
    if (!api_actor_read(ppn_json_text(json, "via"), ppn_json_text(json, "who"), &entry->actor) &&
        !ppn_json_is(json, "via", "pool"))
        entry->actor = (struct api_actor){.via = "cli"};
    for (size_t i = 0; i < sizeof(results) / sizeof(*results); i++) {
        if (ppn_json_is(json, "result", results[i]))
            entry->result = (enum history_result)i;
    }
    history_text(entry->node, sizeof(entry->node), ppn_json_text(json, "node"));
    history_text(entry->action, sizeof(entry->action), ppn_json_text(json, "action"));
    history_text(entry->subject, sizeof(entry->subject), ppn_json_text(json, "subject"));
    history_text(entry->note, sizeof(entry->note), ppn_json_text(json, "note"));
    history_text(entry->item, sizeof(entry->item), ppn_json_text(json, "item"));
    entry->within_item = ppn_json_flag(json, "within_item");
    entry->approved = ppn_json_flag(json, "approved");
    history_text(entry->code, sizeof(entry->code), ppn_json_text(error, "code"));
    if (entry->code[0] != '\0')
        history_text(entry->message, sizeof(entry->message), ppn_json_text(error, "message"));
    if (ppn_request_id_parse(ppn_json_text(json, "task"), &task) == PPN_OK)
        ppn_request_id_text(&task, entry->task);
    return entry->number > 0 && entry->unix_ms > 0 && entry->unix_ms < YEAR_10000_MS &&
           entry->action[0] != '\0';
}

static bool are_alike(const struct history_entry *a, const struct history_entry *b)
{
    return strcmp(a->action, b->action) == 0 && strcmp(a->subject, b->subject) == 0 &&
           strcmp(a->node, b->node) == 0 && strcmp(a->actor.who, b->actor.who) == 0 &&
           strcmp(a->actor.via, b->actor.via) == 0 && a->result == b->result &&
           strcmp(a->code, b->code) == 0;
}

bool history_session_repeats(struct history_sessions *sessions, const struct history_entry *entry,
                             struct ppn_instant now)
{
    const struct ppn_instant until = ppn_after(now, ppn_seconds(HISTORY_SAME_SESSION_S));
    struct history_session *oldest = sessions->all;
    for (struct history_session *at = sessions->all; at < sessions->all + HISTORY_SESSIONS_MAX;
         at++) {
        if (are_alike(&at->entry, entry) && !ppn_due(at->until, now)) {
            if (entry->result != HISTORY_DONE)
                at->until = until;
            return true;
        }
        if (ppn_before(at->until, oldest->until))
            oldest = at;
    }
    *oldest = (struct history_session){*entry, until};
    return false;
}

void history_session_end(struct history_sessions *sessions, const struct history_entry *entry)
{
    for (uint32_t i = 0; i < HISTORY_SESSIONS_MAX; i++) {
        if (are_alike(&sessions->all[i].entry, entry))
            sessions->all[i] = (struct history_session){0};
    }
}
