// SPDX-License-Identifier: ISC
#include "cli/backup/backup_match.h"

#include "lib/base/json.h"

enum {
    ID_MIN = 8, /* digits of a backup's ID, as `ppn backups` shows them */
    MINUTE_MS = 60000
};

/* A name that no operator has confirmed does not count. */
static bool is_called(const json_t *vm, const char *text)
{
    return ppn_json_is(vm, "id", text) ||
           (ppn_json_is(vm, "name", text) && !ppn_json_flag(vm, "by_id_only"));
}

const json_t *backup_match_vm(const json_t *vms, const char *text, size_t *count)
{
    const json_t *found = NULL;

    *count = 0;
    for (size_t i = 0; i < json_array_size(vms); i++)
        if (is_called(json_array_get(vms, i), text) && ++*count == 1)
            found = json_array_get(vms, i);
    return *count == 1 ? found : NULL;
}

const char *backup_match_owner(const json_t *backup)
{
    return ppn_json_text(backup,
                         json_object_get(backup, "current_vm") != NULL ? "current_vm" : "vm");
}

bool backup_match_is_inherited(const json_t *backup)
{
    return !ppn_json_is(backup, "vm", backup_match_owner(backup));
}

bool backup_match_is_of(const json_t *backup, const json_t *owners)
{
    return json_object_get(owners, backup_match_owner(backup)) != NULL ||
           json_object_get(owners, ppn_json_text(backup, "vm")) != NULL;
}

static void add_by_backups(struct backup_lists lists, const char *text, bool removed,
                           json_t *owners)
{
    for (size_t i = 0; i < json_array_size(lists.backups); i++) {
        const json_t *backup = json_array_get(lists.backups, i);
        const char *id = backup_match_owner(backup);
        if (ppn_json_is(backup, "vm", text))
            (void)ppn_json_put(owners, text, json_true());
        else if (ppn_json_is(backup, "name", text) &&
                 (ppn_json_item(lists.vms, "id", id) == NULL) == removed)
            (void)ppn_json_put(owners, id, json_true());
    }
}

json_t *backup_match_owners(struct backup_lists lists, const char *text)
{
    json_t *owners = json_object();

    for (size_t i = 0; i < json_array_size(lists.vms); i++) {
        const json_t *vm = json_array_get(lists.vms, i);
        if (is_called(vm, text))
            (void)ppn_json_put(owners, ppn_json_text(vm, "id"), json_true());
    }

    add_by_backups(lists, text, true, owners);
    if (json_object_size(owners) == 0)
        add_by_backups(lists, text, false, owners);
    return owners;
}

/* ---- times ---- */

bool backup_match_parse(const char *text, struct backup_limit *limit)
{
    size_t size = strlen(text);
    struct os_time_span span;

    if (size >= ID_MIN && strspn(text, "0123456789abcdef") == size) {
        limit->id = text;
        return true;
    }
    if (!os_time_parse(text, &span))
        return false;
    limit->until_ms = span.last_unix_ms;
    limit->listed_ms = span.whole_day ? 0 : span.first_unix_ms;
    return true;
}

static int64_t time_of(const json_t *backup)
{
    return json_integer_value(json_object_get(backup, "time_unix_ms"));
}

/* Looks for a backup in the same minute that the same name or ID could select. */
static bool shares_minute(const json_t *backups, size_t index, int step)
{
    const json_t *backup = json_array_get(backups, index), *other;

    while ((other = json_array_get(backups, index += (size_t)step)) != NULL &&
           time_of(other) / MINUTE_MS == time_of(backup) / MINUTE_MS &&
           ppn_json_is(other, "place", ppn_json_text(backup, "place")))
        if (strcmp(backup_match_owner(other), backup_match_owner(backup)) == 0 ||
            ppn_json_is(other, "name", ppn_json_text(backup, "name")))
            return true;
    return false;
}

struct os_time_text backup_match_time_text(const json_t *backups, size_t index)
{
    bool shared = shares_minute(backups, index, -1) || shares_minute(backups, index, 1);

    return os_time_text(time_of(json_array_get(backups, index)),
                        shared ? OS_TIME_SECOND : OS_TIME_MINUTE);
}

/* ---- choosing ---- */

static bool is_within(const json_t *backup, struct backup_limit limit)
{
    return time_of(backup) >= limit.listed_ms && time_of(backup) <= limit.until_ms &&
           strncmp(ppn_json_text(backup, "id"), limit.id, strlen(limit.id)) == 0;
}

static struct backup_limit or_earlier(struct backup_limit limit)
{
    limit.listed_ms = 0;
    return limit;
}

/* The sequence numbers decide, because a date may be wrong. */
static const json_t *newest_made_by(const json_t *backups, const char *vm,
                                    struct backup_limit limit)
{
    const json_t *found = NULL;

    for (size_t i = json_array_size(backups); i-- > 0;) {
        const json_t *backup = json_array_get(backups, i);
        if (ppn_json_is(backup, "vm", vm) && is_within(backup, limit) &&
            (found == NULL ||
             ppn_json_count(backup, "sequence") > ppn_json_count(found, "sequence")))
            found = backup;
    }
    return found;
}

/* Sequence numbers start over after a restore, so a VM's own backups come before those that it has
 * inherited, and the dates decide between its earlier VMs. */
static const json_t *newest(const json_t *backups, const char *vm, struct backup_limit limit)
{
    const json_t *found = newest_made_by(backups, vm, limit);

    for (size_t i = json_array_size(backups); found == NULL && i-- > 0;) {
        const json_t *backup = json_array_get(backups, i);
        if (ppn_json_is(backup, "current_vm", vm) && is_within(backup, limit))
            found = newest_made_by(backups, ppn_json_text(backup, "vm"), limit);
    }
    return found;
}

const json_t *backup_match_newest(const json_t *backups, const char *vm, struct backup_limit limit)
{
    const json_t *listed = newest(backups, vm, limit);

    return listed != NULL ? listed : newest(backups, vm, or_earlier(limit));
}

/* Returns the VM whose latest backup within the limit is the newest. If `name` is not NULL, the
 * backup must have that name. */
static const char *latest_owner(const json_t *backups, const json_t *owners, const char *name,
                                struct backup_limit limit)
{
    for (size_t i = json_array_size(backups); i-- > 0;) {
        const json_t *backup = json_array_get(backups, i);
        const char *owner = backup_match_owner(backup);
        if (backup_match_is_of(backup, owners) && is_within(backup, limit) &&
            (name == NULL || ppn_json_is(backup, "name", name)))
            return json_object_get(owners, owner) != NULL ? owner : ppn_json_text(backup, "vm");
    }
    return NULL;
}

static const json_t *choose(struct backup_lists lists, const char *text, struct backup_limit limit)
{
    size_t count;
    const json_t *vm = backup_match_vm(lists.vms, text, &count);
    const json_t *own = vm != NULL ? newest(lists.backups, ppn_json_text(vm, "id"), limit) : NULL;
    if (own != NULL)
        return own;

    /* If several removed VMs had the name, it refers to the one that had it last. */
    json_auto_t *owners = backup_match_owners(lists, text);
    const char *owner = latest_owner(lists.backups, owners, text, limit);
    if (owner == NULL)
        owner = latest_owner(lists.backups, owners, NULL, limit);
    return owner != NULL ? newest(lists.backups, owner, limit) : NULL;
}

const json_t *backup_match_choose(struct backup_lists lists, const char *text,
                                  struct backup_limit limit)
{
    const json_t *listed = choose(lists, text, limit);

    return listed != NULL ? listed : choose(lists, text, or_earlier(limit));
}
