// SPDX-License-Identifier: ISC
/* How concurrent changes of the backup schedule are merged. Whatever deletes less wins. That
 * includes switching the schedule off, because no backup expires without one. */

#include "lib/base/json.h"
#include "pool/shared/shared_rules.h"
#include "services/backup/state/schedule_setting.h"

#define DESTINATION        "destination"
#define SECOND_DESTINATION "second destination"
#define RETENTION          "backups to keep"

static const char *text_of(const json_t *value)
{
    return json_is_string(value) ? json_string_value(value) : "";
}

static json_t *keep_both(json_t *later, json_t *earlier)
{
    struct backup_keep a, b, both = {};
    char text[BACKUP_KEEP_TEXT];
    if (backup_keep_parse(text_of(later), &a, NULL) == PPN_OK &&
        backup_keep_parse(text_of(earlier), &b, NULL) == PPN_OK)
        both = backup_keep_union(&a, &b);

    backup_keep_text(&both, text);
    return json_string(text);
}

/* The same retention can cover less time if backups are more frequent. */
static json_t *longer_interval(json_t *later, json_t *earlier)
{
    uint32_t later_s = 0, earlier_s = 0;
    (void)!backup_every_parse(text_of(later), false, &later_s, NULL);
    (void)!backup_every_parse(text_of(earlier), false, &earlier_s, NULL);
    return json_incref(earlier_s > later_s ? earlier : later);
}

static json_t *cancel_waiting(json_t *, json_t *)
{
    return json_null();
}

/* One side may have made the first destination what the other made the second. */
static const char *repair(json_t *schedule)
{
    const char *second = ppn_json_text(schedule, "second_place");
    if (second[0] == '\0' || (strcmp(second, ppn_json_text(schedule, "place")) != 0 &&
                              strcmp(second, ppn_json_text(schedule, "other_place")) != 0))
        return NULL;

    (void)ppn_json_put(schedule, "second_place", json_string(""));
    return SECOND_DESTINATION;
}

/* A waiting change will replace "keep" and "every", so a change of either must stop it, and a
 * cancellation must also win if the change has come into force elsewhere. */
static const struct shared_field fields[] = {
    {.key = "place", .title = DESTINATION, .with = {"other_place", "since_unix_ms"}},
    {.key = "other_place", .title = DESTINATION, .with = {"place", "since_unix_ms"}},
    {.key = "since_unix_ms"},
    {.key = "second_place", .title = SECOND_DESTINATION, .with = {"second_since_unix_ms"}},
    {.key = "second_since_unix_ms"},
    {.key = "every", .title = "interval", .with = {"waiting"}, .choose = longer_interval},
    {.key = "at", .title = "time of day"},
    {.key = "keep", .title = RETENTION, .with = {"waiting"}, .choose = keep_both},
    {.key = "waiting", .title = RETENTION, .with = {"keep", "every"}, .choose = cancel_waiting},
    {.key = "prove_every", .title = "interval of restore tests"},
    {}};

const struct shared_rules schedule_rules = {
    .fields = fields, .identity = "version", .repair = repair, .title = "the backup schedule"};

const struct shared_rules schedule_last_rules = {
    .fields = fields, .identity = "version", .repair = repair, .quiet = true};
