// SPDX-License-Identifier: ISC
#include "services/backup/settings/plan.h"

#include <stdio.h>

#include "services/backup/core/backup_secrets.h"
#include "services/backup/restic/restic_repository.h"
#include "services/backup/settings/plan_item.h"
#include "services/backup/state/schedule_setting.h"
#include "services/monitor/alert_channel.h"
#include "services/monitor/send/channel.h"

/* Returns a new object with those of the keys that `object` has. The list ends with NULL. */
static json_t *pick(const json_t *object, const char *const *keys)
{
    json_t *picked = json_object();
    for (; *keys != NULL; keys++)
        (void)json_object_set(picked, *keys, json_object_get(object, *keys));
    return picked;
}

static void add_time_zone(const struct plan *plan)
{
    const char *zone = ppn_json_text(plan->old, "time_zone");
    if (zone[0] == '\0')
        return;

    json_t *item = plan_add(plan, "time-zone", "Time zone", "");
    if (strcmp(zone, ppn_json_text(plan->current, "time_zone")) != 0)
        plan_ready(
            plan, item,
            json_pack("[o]", plan_call("POST", json_pack("{ss}", "zone", zone), "/v1/time-zone")));
    plan_note(item, PLAN_NO_ADVICE, "%s.", zone);
}

static void add_alert(const struct plan *plan, const json_t *alert)
{
    const char *name = ppn_json_text(alert, "name");
    const json_t *value = json_object_get(json_object_get(plan->secrets, "alerts"), name);
    char where[ALERT_WHERE_MAX + 1];
    struct alert_channel channel;
    struct ppn_failure failure;

    json_t *item = plan_add(plan, "alert", "Alert channel", name);
    if (plan_find(plan->current, "alerts", "name", name) != NULL ||
        plan_was_removed(plan, item, NODE_ALERTS_PREFIX, name) || plan_needs_phrase(plan, item))
        return;
    if (!ppn_name_valid(name) || alert_channel_read(value, false, &channel, &failure) != PPN_OK) {
        plan_ready(plan, item, NULL);
        return;
    }

    json_t *body = json_pack("{sO sb}", "channel", value, "private", plan_flag(alert, "private"));
    plan_ready(plan, item, json_pack("[o]", plan_call("PUT", body, "/v1/alerts/%s", name)));

    alert_channel_where(&channel, where);
    plan_note(item, PLAN_NO_ADVICE, "Recipient: %s.", where);
    if (plan->new_keys)
        plan_note(item, PLAN_NO_ADVICE,
                  "A thief knows its password or secret URL, so replace that.");
}

/* ---- backups ---- */

/* A disk has a new location on a new machine, so destinations are matched by restic's repository ID. */
static const json_t *known_destination(const struct plan *plan, const char *location)
{
    const json_t *old = plan_find(plan->old, "destinations", "location", location);
    return plan_find(plan->current, "destinations", "repository", ppn_json_text(old, "repository"));
}

static bool is_read_as_of(const struct plan *plan, const char *location)
{
    const char *source = ppn_json_text(plan->source, "place");
    size_t size = strlen(location);

    return plan_flag(plan->source, "read_only") && strncmp(source, location, size) == 0 &&
           source[size] == '@';
}

/* An SSH key that comes from a backup is in no home folder, unless this pool has the same one already.
 * Returns NULL if there is nothing to note. */
static json_t *note_no_key_file(const struct plan *plan, const json_t *secret)
{
    const char *key = ppn_json_text(secret, "ssh_key");
    char id[RESTIC_REPOSITORY_KEY_TEXT];
    restic_repository_key(key, id);
    if (key[0] == '\0' || plan_find(plan->current, "destinations", "ssh_key_id", id) != NULL)
        return NULL;

    return json_pack("{ss ss+ s{si}}", "do", "set", "name", BACKUP_KEY_ERASED_PREFIX, id, "value",
                     "version", BACKUP_KEY_ERASED_VERSION);
}

static void add_destination(const struct plan *plan, const json_t *destination)
{
    static const char *const credentials[] = {
        "password",     "s3_key_id", "s3_secret", "s3_region", "smb_user",
        "smb_password", "ssh_key",   "host_key",  "ca",        NULL};
    const char *text = ppn_json_text(destination, "location");
    const json_t *secret = json_object_get(json_object_get(plan->secrets, "destinations"), text);
    struct restic_location location;
    bool is_server = restic_location_parse(text, "", &location, NULL) == PPN_OK &&
                     location.kind != RESTIC_FOLDER;

    json_t *item = plan_add(plan, "destination", "Backup destination", text);
    if (known_destination(plan, text) != NULL ||
        (is_server && !plan->new_keys && !is_read_as_of(plan, text) &&
         plan_needs_phrase(plan, item)))
        return;

    if (is_read_as_of(plan, text)) {
        plan_unavailable(item, PLAN_NO_ADVICE,
                         "You are restoring from its earlier state, so PPN leaves it untouched. "
                         "Store new backups in a new bucket or folder, with a new key.");
    } else if (plan->new_keys) {
        plan_unavailable(item, PLAN_NO_ADVICE,
                         "A thief knows its password, so do not store new backups there.");
    } else if (!is_server || secret == NULL) {
        plan_unavailable(item, PLAN_NO_ADVICE, "If it still exists, add it again.");
    } else {
        json_t *body = pick(secret, credentials);
        (void)ppn_json_put(body, "place", json_string(text));
        plan_ready(plan, item,
                   json_pack("[o* o]", note_no_key_file(plan, secret),
                             plan_call("POST", body, "/v1/backup-places")));
    }
}

/* Returns this pool's name for one of the old pool's destinations, or "" if it is gone. */
static const char *new_location(const struct plan *plan, const char *location)
{
    const json_t *known = known_destination(plan, location);
    if (is_read_as_of(plan, location))
        return "";
    if (known != NULL)
        return ppn_json_text(known, "location");
    return plan_provides(plan, "destination", location) ? location : "";
}

/* The limit may be there because the link is metered. */
static void add_verify_limit(const struct plan *plan, const json_t *destination)
{
    const char *old = ppn_json_text(destination, "location"), *location = new_location(plan, old);
    const json_t *limit = json_object_get(destination, "verify_limit");
    char key[RESTIC_REPOSITORY_KEY_TEXT];
    if (!json_is_integer(limit) || location[0] == '\0')
        return;

    json_t *item = plan_add(plan, "verify-limit", "Verification limit of", location);
    restic_repository_key(location, key);
    if (json_object_get(known_destination(plan, old), "verify_limit") == NULL)
        plan_ready(plan, item,
                   json_pack("[o]", plan_call("POST", json_pack("{sO}", "limit_bytes", limit),
                                              "/v1/backup-places/%s/verify-limit", key)));
    if (json_integer_value(limit) == 0)
        plan_note(item, PLAN_NO_ADVICE, "Automatic verification is off.");
}

/* Returns the one of the old schedule's destinations that this pool does not have, or "". It becomes
 * the second destination, so that the pool warns about it, and uses it as soon as it is added. */
static const char *missing_destination(const struct plan *plan, const json_t *schedule)
{
    const char *first = ppn_json_text(schedule, "place");
    const char *second = ppn_json_text(schedule, "second_place");
    bool has_other_disk = new_location(plan, ppn_json_text(schedule, "other_place"))[0] != '\0';

    if (second[0] != '\0' && new_location(plan, second)[0] == '\0' && !is_read_as_of(plan, second))
        return second;
    return new_location(plan, first)[0] == '\0' && !has_other_disk && !is_read_as_of(plan, first)
               ? first
               : "";
}

static void add_schedule(const struct plan *plan, const json_t *schedule)
{
    json_t *item = plan_add(plan, "schedule", "Backup schedule", "");
    if (json_object_get(plan->current, "schedule") != NULL ||
        plan_was_removed(plan, item, SCHEDULE_SETTING_NAME, ""))
        return;
    if (plan->new_keys) {
        plan_unavailable(item, PLAN_NO_ADVICE,
                         "A thief could read new backups in the old destinations. "
                         "Schedule backups to a new destination.");
        return;
    }

    /* If the first destination was lost too, it is replaced by the one that is being restored from.
     * If that one is read-only, the second destination replaces it. */
    const char *first = new_location(plan, ppn_json_text(schedule, "place"));
    const char *other =
        first[0] != '\0' ? new_location(plan, ppn_json_text(schedule, "other_place")) : "";
    const char *second = new_location(plan, ppn_json_text(schedule, "second_place"));
    if (first[0] == '\0')
        first = new_location(plan, ppn_json_text(schedule, "other_place"));
    if (first[0] == '\0')
        first =
            plan_flag(plan->source, "read_only") ? second : ppn_json_text(plan->source, "place");
    if (first[0] == '\0') {
        plan_unavailable(item, PPN_NEXT(LIST_BACKUPS),
                         "Its destination is gone, so nothing is backed up until you schedule "
                         "backups to a new one ({next}). It ran every %s, keeping %s.",
                         ppn_json_text(schedule, "every"), ppn_json_text(schedule, "keep"));
        return;
    }
    if (strcmp(first, second) == 0)
        second = "";
    const char *missing = missing_destination(plan, schedule);
    /* A new disk may be mounted where the old one was. */
    if (strcmp(missing, first) == 0 || strcmp(missing, other) == 0)
        missing = "";

    json_t *body =
        pick(schedule, (const char *const[]){"every", "at", "keep", "prove_every", NULL});
    (void)json_object_update_new(
        body, json_pack("{ss ss ss sb}", "place", first, "other_place", other, "second_place",
                        second[0] != '\0' ? second : missing, "second_may_be_missing", true));
    plan_ready(plan, item, json_pack("[o]", plan_call("POST", body, "/v1/backup-schedule")));
    plan_note(item, PLAN_NO_ADVICE, "Every %s, keeping %s, to %s%s%s.",
              ppn_json_text(schedule, "every"), ppn_json_text(schedule, "keep"), first,
              second[0] != '\0' ? " and " : "", second);
    if (missing[0] != '\0')
        plan_note(item, PLAN_NO_ADVICE, "%s gets no backups until the pool has it again.", missing);
}

/* ---- what cannot be restored ---- */

static bool is_missing(const struct plan *plan, const char *feature)
{
    return plan_flag(plan->old, feature) && !plan_flag(plan->current, feature);
}

static void add_machine(const struct plan *plan, const json_t *machine)
{
    const char *name = json_string_value(machine);
    if (name != NULL && !ppn_json_has(json_object_get(plan->current, "machines"), name))
        plan_unavailable(plan_add(plan, "machine", "Machine", name), PLAN_NO_ADVICE,
                         "Machines and their own settings are not restored.");
}

static void add_losses(const struct plan *plan)
{
    const char *range = ppn_json_text(plan->old, "guest_range");

    if (json_array_size(json_object_get(plan->old, "devices")) > 0 && !plan->new_keys &&
        strcmp(range, ppn_json_text(plan->current, "guest_range")) != 0)
        plan_unavailable(
            plan_add(plan, "guest-range", "Address range", ""), PLAN_NO_ADVICE,
            "Devices reconnect unchanged only to a pool that was created with guest-range=%s.",
            range);
    if (is_missing(plan, "encryption"))
        plan_unavailable(plan_add(plan, "encryption", "Encryption", ""), PPN_NEXT(ENCRYPTION_ON),
                         "Turn it on before you restore encrypted VMs, with {next}.");
    if (plan_flag(plan->old, "sealing"))
        plan_unavailable(plan_add(plan, "sealing", "Sealed machines and trusted devices", ""),
                         PPN_NEXT(SHOW_SEALING), "This trust is never restored. See {next}.");
    if (is_missing(plan, "feed"))
        plan_unavailable(plan_add(plan, "feed", "Release feed", ""), PPN_NEXT(FOLLOW_RELEASE_FEED),
                         "It decides which software you run, so it is never restored. Use {next}.");

    plan_each(plan, "machines", add_machine);
    plan_unavailable(
        plan_add(plan, "other", "Snapshots, images, USB assignments, admin keys and history", ""),
        PLAN_NO_ADVICE, "Backups do not include them.");
}

static void add_rejected_settings(const struct plan *plan)
{
    json_t *rejected = json_object_get(plan->source, "rejected"), *why;
    const char *backup;
    json_object_foreach(rejected, backup, why)
    {
        char name[sizeof("01234567")];
        (void)snprintf(name, sizeof(name), "%.8s", backup);
        plan_unavailable(plan_add(plan, "rejected", "Settings in backup", name), PLAN_NO_ADVICE,
                         "They are ignored because %s.", ppn_json_text(rejected, backup));
    }

    if (plan->old == NULL)
        plan_unavailable(
            plan_add(plan, "settings", "The pool's settings", ""), PLAN_NO_ADVICE,
            "These backups contain no usable settings. Set up people, devices, the VPN, "
            "HTTPS, the backup schedule, alerts and the time zone again.");
}

/* ---- the whole plan ---- */

json_t *restore_plan(const struct restore_inputs *inputs)
{
    const char *mode = ppn_json_text(inputs->request, "settings");
    const json_t *old = json_object_get(inputs->source, "settings");
    const struct plan plan = {.request = inputs->request,
                              .source = inputs->source,
                              .current = inputs->current,
                              .finished = inputs->finished,
                              .old = old,
                              .secrets = json_object_get(old, "secrets"),
                              .confirmed =
                                  strcmp(mode, "all") == 0 || strcmp(mode, "new-keys") == 0,
                              .new_keys = strcmp(mode, "new-keys") == 0,
                              .items = inputs->current != NULL ? json_array() : NULL};

    /* VMs can take days, so the settings go first. The schedule comes after the VMs, so that
     * backups do not delay them. */
    add_time_zone(&plan);
    plan_access(&plan);
    plan_each(&plan, "alerts", add_alert);
    plan_each(&plan, "destinations", add_destination);
    plan_each(&plan, "destinations", add_verify_limit);
    plan_vms(&plan);
    if (json_object_get(old, "schedule") != NULL)
        add_schedule(&plan, json_object_get(old, "schedule"));

    if (json_object_get(plan.source, "old_pool") != NULL) {
        add_rejected_settings(&plan);
        add_losses(&plan);
    }
    return plan.items;
}

json_t *restore_plan_view(const struct restore_inputs *inputs)
{
    static const char *const origin[] = {
        "backup", "pool", "pool_id", "guest_range", "writer", "phrase_verified", NULL};
    const json_t *old = json_object_get(inputs->source, "settings");

    json_t *items = restore_plan(inputs);
    for (size_t i = 0; i < json_array_size(items); i++)
        (void)json_object_del(json_array_get(items, i), "steps");

    json_t *settings = old != NULL ? pick(old, origin) : NULL;
    (void)ppn_json_put(settings, "time_unix_ms",
                       json_integer((json_int_t)ppn_json_count(old, "time_unix_ms")));
    return json_pack("{ss so* so}", "place", ppn_json_text(inputs->source, "place"), "settings",
                     settings, "items", items);
}
