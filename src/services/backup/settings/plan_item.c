// SPDX-License-Identifier: ISC
#include "services/backup/settings/plan_item.h"

#include <stdio.h>

#include "lib/base/advice_json.h"

enum {
    ID_TEXT = 512,
    TEXT_MAX = 1024,
    LIST_MAX = 1024 /* the most entries that are read from one list of a backup */
};

static void item_id(const char *kind, const char *name, char id[static ID_TEXT])
{
    (void)snprintf(id, ID_TEXT, "%s%s%s", kind, name[0] != '\0' ? ":" : "", name);
}

json_t *plan_add(const struct plan *plan, const char *kind, const char *title, const char *name)
{
    char id[ID_TEXT];
    item_id(kind, name, id);

    /* The owner includes and excludes items by ID, so a second item with the same ID is dropped. */
    if (ppn_json_item(plan->items, "id", id) != NULL)
        return NULL;

    json_t *item = json_deep_copy(ppn_json_item(plan->finished, "id", id));
    if (item == NULL)
        item = json_pack("{ss ss ss ss++ ss ss}", "id", id, "kind", kind, "name", name, "title",
                         title, name[0] != '\0' ? " " : "", name, "state", "present", "text", "");
    return json_array_append_new(plan->items, item) == 0 ? item : NULL;
}

bool plan_is(const json_t *item, const char *state)
{
    return strcmp(ppn_json_text(item, "state"), state) == 0;
}

bool plan_provides(const struct plan *plan, const char *kind, const char *name)
{
    char id[ID_TEXT];
    item_id(kind, name, id);

    const json_t *item = ppn_json_item(plan->items, "id", id);
    return plan_is(item, "present") || plan_is(item, "ready") || plan_is(item, "done");
}

static bool decide(json_t *item, const char *state)
{
    return plan_is(item, "present") && ppn_json_put(item, "state", json_string(state));
}

__attribute__((format(printf, 3, 0))) static void
append(json_t *item, const struct ppn_advice *advice, const char *format, va_list arguments)
{
    const char *before = ppn_json_text(item, "text");
    char text[TEXT_MAX];

    ppn_vadvise(text, sizeof(text), advice, format, arguments);
    (void)ppn_json_put(item, "text", json_pack("s++", before, before[0] != '\0' ? " " : "", text));
    (void)ppn_advice_add(item, advice);
}

void plan_note(json_t *item, struct ppn_advice advice, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    if (plan_is(item, "ready"))
        append(item, &advice, format, arguments);
    va_end(arguments);
}

void plan_skipped(json_t *item, struct ppn_advice advice, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    if (decide(item, "skipped"))
        append(item, &advice, format, arguments);
    va_end(arguments);
}

void plan_unavailable(json_t *item, struct ppn_advice advice, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    if (decide(item, "unavailable"))
        append(item, &advice, format, arguments);
    va_end(arguments);
}

void plan_ready(const struct plan *plan, json_t *item, json_t *steps)
{
    const char *kind = ppn_json_text(item, "kind");
    bool is_setting = strcmp(kind, "vm") != 0 && strcmp(kind, "port") != 0;

    if (ppn_json_has(json_object_get(plan->request, "skip"), ppn_json_text(item, "id")))
        plan_skipped(item, PLAN_NO_ADVICE, "You excluded it.");
    else if (is_setting && !plan->confirmed)
        plan_skipped(item, PLAN_NO_ADVICE, "You did not choose to restore settings.");
    else if (json_array_size(steps) == 0)
        plan_unavailable(item, PLAN_NO_ADVICE, "The backup does not contain a valid value.");
    else if (decide(item, "ready"))
        (void)json_object_update_new(item,
                                     json_pack("{sO sb}", "steps", steps, "setting", is_setting));

    json_decref(steps);
}

bool plan_needs_phrase(const struct plan *plan, json_t *item)
{
    const char *node = ppn_json_text(plan->current, "node");
    if (plan->secrets == NULL)
        plan_unavailable(
            item, PPN_NEXT(UNLOCK_PHRASE, node),
            "Enter the old pool's recovery phrase on %s with {next}, and restore again.", node);
    return plan->secrets == NULL;
}

bool plan_was_removed(const struct plan *plan, json_t *item, const char *prefix, const char *name)
{
    char setting[ID_TEXT];
    (void)snprintf(setting, sizeof(setting), "%s%s", prefix, name);

    bool removed = plan_flag(json_object_get(plan->current, "removed"), setting);
    if (removed)
        plan_skipped(item, PLAN_NO_ADVICE, "Removed from this pool after the backup.");
    return removed;
}

json_t *plan_call(const char *method, json_t *body, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    json_t *path = json_vsprintf(format, arguments);
    va_end(arguments);

    return json_pack("{ss ss so so}", "do", "call", "method", method, "path", path, "body", body);
}

void plan_each(const struct plan *plan, const char *list,
               void (*add)(const struct plan *plan, const json_t *entry))
{
    const json_t *entries = json_object_get(plan->old, list);
    for (size_t i = 0; i < json_array_size(entries) && i < LIST_MAX; i++)
        add(plan, json_array_get(entries, i));
}
