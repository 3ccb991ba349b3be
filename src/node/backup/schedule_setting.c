// SPDX-License-Identifier: ISC
#include "node/backup/schedule_setting.h"

#include <string.h>

enum { VERSION = 1 };

json_t *schedule_setting_json(const struct schedule_setting *setting)
{
    char every[BACKUP_WORD_TEXT], at[BACKUP_WORD_TEXT], prove[BACKUP_WORD_TEXT];
    char keep[BACKUP_KEEP_TEXT];
    backup_every_text(setting->plan.every_s, every);
    backup_hour_text(setting->plan.at_s, at);
    backup_keep_text(&setting->plan.keep, keep);
    backup_every_text(setting->plan.prove_s, prove);
    return json_pack("{s:i, s:s, s:s, s:s, s:s, s:s, s:I}", "version", VERSION, "place",
                     setting->place, "every", every, "at", at, "keep", keep, "prove_every", prove,
                     "since_unix_ms", (json_int_t)setting->since_ms);
}

/* NULL: absent. What is no text reads as "", which no parser takes. */
static const char *text_of(const json_t *object, const char *key)
{
    const json_t *value = json_object_get(object, key);
    return value == NULL ? NULL : json_is_string(value) ? json_string_value(value) : "";
}

enum ppn_error schedule_plan_change(const json_t *object, struct backup_plan *plan,
                                    struct ppn_failure *failure)
{
    const char *every = text_of(object, "every"), *at = text_of(object, "at");
    const char *keep = text_of(object, "keep"), *prove = text_of(object, "prove_every");
    struct backup_plan next = *plan;
    if ((every != NULL && backup_every_parse(every, false, &next.every_s, failure) != PPN_OK) ||
        (at != NULL && backup_hour_parse(at, &next.at_s, failure) != PPN_OK) ||
        (keep != NULL && backup_keep_parse(keep, &next.keep, failure) != PPN_OK) ||
        (prove != NULL && backup_every_parse(prove, true, &next.prove_s, failure) != PPN_OK))
        return PPN_ERROR_INVALID;
    *plan = next;
    return PPN_OK;
}

bool schedule_setting_read(const json_t *object, struct schedule_setting *setting)
{
    const char *place = text_of(object, "place");
    *setting = (struct schedule_setting){
        .since_ms = json_integer_value(json_object_get(object, "since_unix_ms"))};
    return json_integer_value(json_object_get(object, "version")) == VERSION && place != NULL &&
           place[0] != '\0' && ppn_text_copy(setting->place, sizeof(setting->place), place) &&
           schedule_plan_change(object, &setting->plan, NULL) == PPN_OK &&
           setting->plan.every_s != 0 && setting->since_ms >= 0 &&
           setting->since_ms <= BACKUP_TIME_MAX_MS;
}
