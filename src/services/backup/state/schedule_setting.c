// SPDX-License-Identifier: ISC
#include "services/backup/state/schedule_setting.h"

#include <string.h>

enum { VERSION = 1 };

static json_t *waiting_json(const struct schedule_waiting *waiting)
{
    char every[BACKUP_WORD_TEXT], keep[BACKUP_KEEP_TEXT];
    if (waiting->asked_ms == 0)
        return json_null();
    backup_every_text(waiting->every_s, every);
    backup_keep_text(&waiting->keep, keep);
    return json_pack("{s:s, s:s, s:s, s:I}", "every", every, "keep", keep, "by", waiting->by,
                     "asked_unix_ms", (json_int_t)waiting->asked_ms);
}

json_t *schedule_setting_json(const struct schedule_setting *setting)
{
    char every[BACKUP_WORD_TEXT], at[BACKUP_WORD_TEXT], test_every[BACKUP_WORD_TEXT];
    char keep[BACKUP_KEEP_TEXT];
    backup_every_text(setting->plan.every_s, every);
    backup_hour_text(setting->plan.at_s, at);
    backup_keep_text(&setting->plan.keep, keep);
    backup_every_text(setting->plan.restore_test_s, test_every);
    return json_pack("{s:i, s:s, s:s, s:s, s:s, s:s, s:I, s:s, s:s, s:I, s:o}", "version", VERSION,
                     "place", setting->repo, "every", every, "at", at, "keep", keep, "prove_every",
                     test_every, "since_unix_ms", (json_int_t)setting->since_ms, "other_place",
                     setting->other_repo, "second_place", setting->second_repo,
                     "second_since_unix_ms", (json_int_t)setting->second_since_ms, "waiting",
                     waiting_json(&setting->waiting));
}

/* Returns NULL for a missing key. A value that is not a string reads as "", which every parser
 * refuses. */
static const char *text_of(const json_t *object, const char *key)
{
    const json_t *value = json_object_get(object, key);
    return value == NULL ? NULL : json_is_string(value) ? json_string_value(value) : "";
}

enum ppn_error schedule_plan_change(const json_t *object, struct backup_plan *plan,
                                    struct ppn_failure *failure)
{
    const char *every = text_of(object, "every"), *at = text_of(object, "at");
    const char *keep = text_of(object, "keep"), *test_every = text_of(object, "prove_every");
    struct backup_plan next = *plan;
    if ((every != NULL && backup_every_parse(every, false, &next.every_s, failure) != PPN_OK) ||
        (at != NULL && backup_hour_parse(at, &next.at_s, failure) != PPN_OK) ||
        (keep != NULL && backup_keep_parse(keep, &next.keep, failure) != PPN_OK) ||
        (test_every != NULL &&
         backup_every_parse(test_every, true, &next.restore_test_s, failure) != PPN_OK))
        return PPN_ERROR_INVALID;
    *plan = next;
    return PPN_OK;
}

/* A delayed change that cannot be read is dropped, and never comes into force. */
static void read_waiting(const json_t *object, struct schedule_waiting *waiting)
{
    struct backup_plan plan = {0};
    const char *by = text_of(object, "by");
    int64_t asked_ms = json_integer_value(json_object_get(object, "asked_unix_ms"));
    if (asked_ms <= 0 || asked_ms > BACKUP_TIME_MAX_MS || by == NULL ||
        schedule_plan_change(object, &plan, NULL) != PPN_OK || plan.every_s == 0 ||
        !ppn_text_copy(waiting->by, sizeof(waiting->by), by))
        return;
    waiting->asked_ms = asked_ms;
    waiting->every_s = plan.every_s;
    waiting->keep = plan.keep;
}

bool schedule_setting_read(const json_t *object, struct schedule_setting *setting)
{
    const char *repo = text_of(object, "place"), *other = text_of(object, "other_place");
    const char *second = text_of(object, "second_place");
    *setting = (struct schedule_setting){
        .second_since_ms = json_integer_value(json_object_get(object, "second_since_unix_ms")),
        .since_ms = json_integer_value(json_object_get(object, "since_unix_ms")),
        .checked = json_object_get(object, "waiting") != NULL};
    read_waiting(json_object_get(object, "waiting"), &setting->waiting);
    if (other != NULL && !ppn_text_copy(setting->other_repo, sizeof(setting->other_repo), other))
        return false;
    if ((second != NULL &&
         !ppn_text_copy(setting->second_repo, sizeof(setting->second_repo), second)) ||
        setting->second_since_ms < 0 || setting->second_since_ms > BACKUP_TIME_MAX_MS)
        return false;
    return json_integer_value(json_object_get(object, "version")) == VERSION && repo != NULL &&
           repo[0] != '\0' && ppn_text_copy(setting->repo, sizeof(setting->repo), repo) &&
           schedule_plan_change(object, &setting->plan, NULL) == PPN_OK &&
           setting->plan.every_s != 0 && setting->since_ms >= 0 &&
           setting->since_ms <= BACKUP_TIME_MAX_MS;
}

void schedule_setting_change(const struct schedule_setting *last,
                             const struct schedule_request *request,
                             struct schedule_setting *setting)
{
    static const struct backup_keep all;
    const struct backup_plan asked = setting->plan;
    const struct backup_keep *kept = request->has_unmanaged_backups ? &all
                                     : last->repo[0] != '\0'        ? &last->plan.keep
                                                                    : &asked.keep;
    bool sooner = backup_keep_covers_less(kept, last->plan.every_s, asked.every_s);
    struct schedule_waiting *waiting = &setting->waiting;
    setting->checked = true;
    *waiting =
        request->names_rule || request->new_repo ? (struct schedule_waiting){0} : last->waiting;
    if (request->by == NULL || !(sooner || backup_keep_is_less(kept, &asked.keep)))
        return;
    setting->plan.keep = backup_keep_union(kept, &asked.keep);
    setting->plan.every_s = sooner ? last->plan.every_s : asked.every_s;
    *waiting = last->waiting;
    if (waiting->asked_ms != 0 && !request->new_repo && waiting->every_s == asked.every_s &&
        memcmp(&waiting->keep, &asked.keep, sizeof(asked.keep)) == 0)
        return;
    /* Whatever the clock says, a new request must not inherit the days that the last one waited. */
    int64_t next_ms = waiting->asked_ms % BACKUP_TIME_MAX_MS + 1;
    *waiting =
        (struct schedule_waiting){.asked_ms = request->now_ms > next_ms ? request->now_ms : next_ms,
                                  .every_s = asked.every_s,
                                  .keep = asked.keep};
    (void)ppn_text_copy(waiting->by, sizeof(waiting->by), request->by);
}
