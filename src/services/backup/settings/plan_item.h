// SPDX-License-Identifier: ISC
#pragma once

/* What the parts of the planner share. */

#include "lib/base/json.h"
#include "lib/base/step.h"

struct plan {
    const json_t *request, *source, *current, *finished;
    const json_t *old;     /* the old pool's settings, or NULL */
    const json_t *secrets; /* their secrets, or NULL */
    bool confirmed;        /* the request asks for settings */
    bool new_keys;
    json_t *items;
};

#define PLAN_NO_ADVICE ((struct ppn_advice){0})

/* Appends an item whose ID is KIND, or KIND:NAME. It is "present" until one of the functions below
 * changes it. They leave it unchanged if the task has already finished it. */
json_t *plan_add(const struct plan *plan, const char *kind, const char *title, const char *name);

/* Makes the item ready, unless the request excludes it. Takes ownership of `steps`. */
void plan_ready(const struct plan *plan, json_t *item, json_t *steps);
/* Adds a sentence to a ready item. */
void plan_note(json_t *item, struct ppn_advice advice, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void plan_skipped(json_t *item, struct ppn_advice advice, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void plan_unavailable(json_t *item, struct ppn_advice advice, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* If one of these returns true, it has recorded in the item why it cannot be restored. */
bool plan_needs_phrase(const struct plan *plan, json_t *item);
bool plan_was_removed(const struct plan *plan, json_t *item, const char *prefix, const char *name);

bool plan_is(const json_t *item, const char *state);
/* Whether the pool has this earlier item, or will have it. */
bool plan_provides(const struct plan *plan, const char *kind, const char *name);

/* A step that calls the API. Takes ownership of `body`. The path must not contain unchecked
 * text. */
json_t *plan_call(const char *method, json_t *body, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

static inline bool plan_flag(const json_t *object, const char *key)
{
    return json_is_true(json_object_get(object, key));
}

/* The first object in the list `list` of `settings` whose `key` is `text`, or NULL. */
static inline json_t *plan_find(const json_t *settings, const char *list, const char *key,
                                const char *text)
{
    return ppn_json_item(json_object_get(settings, list), key, text);
}

/* Calls `add` for each entry of one of the old pool's lists. */
void plan_each(const struct plan *plan, const char *list,
               void (*add)(const struct plan *plan, const json_t *entry));

/* plan_access.c: office PCs, people, HTTPS, the VPN and devices. */
void plan_access(const struct plan *plan);
/* plan_vms.c: VMs, with their users, ports, domains and notes. */
void plan_vms(const struct plan *plan);
