// SPDX-License-Identifier: ISC
#include "services/backup/create/timeline.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/json.h"
#include "lib/base/log.h"
#include "lib/os/os_clock.h"
#include "node/pool/flows.h"
#include "node/pool/shared_settings.h"
#include "node/vms/directory.h"

struct setting_name {
    char text[sizeof(TIMELINE_PREFIX) + PPN_UUID_TEXT];
};

static struct setting_name setting_name(const struct ppn_request_id *vm)
{
    struct setting_name name;
    char id[PPN_UUID_TEXT];

    ppn_request_id_text(vm, id);
    (void)snprintf(name.text, sizeof(name.text), TIMELINE_PREFIX "%s", id);
    return name;
}

static void add(struct timeline_ancestors *ancestors, struct restic_origin origin)
{
    if (ancestors->count < TIMELINE_ANCESTORS_MAX && origin.until_ms > 0)
        ancestors->items[ancestors->count++] = origin;
}

static void add_recorded(struct timeline_ancestors *ancestors, const json_t *setting)
{
    const json_t *list = json_object_get(setting, "ancestors");

    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *item = json_array_get(list, i);
        struct restic_origin origin = {.until_ms =
                                           json_integer_value(json_object_get(item, "until"))};
        if (ppn_request_id_parse(ppn_json_text(item, "vm"), &origin.vm) == PPN_OK)
            add(ancestors, origin);
    }
}

/* ---- reading ---- */

static const struct restic_origin *find(const struct timeline_ancestors *ancestors,
                                        const struct ppn_request_id *vm)
{
    for (size_t i = 0; i < ancestors->count; i++)
        if (ppn_request_id_equal(&ancestors->items[i].vm, vm))
            return &ancestors->items[i];
    return nullptr;
}

/* Any member could list a VM of its own under the ID of an heir that is gone. */
static bool find_heir(const struct node_flows *flows, const char *id, struct node_vm *heir)
{
    struct ppn_request_id parsed;

    return ppn_request_id_parse(id, &parsed) == PPN_OK &&
           node_vm_by_id(flows->directory, &parsed, heir) == PPN_OK &&
           node_vm_trusted(flows->pool, heir);
}

bool node_timeline_find_owner(const struct node_flows *flows, const struct ppn_request_id *vm,
                              struct timeline_owner *owner)
{
    struct node_shared_entry entry;
    struct node_vm listed;
    int64_t latest_ms = 0;

    *owner = (struct timeline_owner){*vm, INT64_MAX};
    if (node_vm_by_id(flows->directory, vm, &listed) != PPN_ERROR_NOT_FOUND)
        return true;

    for (uint32_t cursor = 0; node_shared_next(flows->shared, TIMELINE_PREFIX, &cursor, &entry);) {
        struct timeline_ancestors ancestors = {};
        add_recorded(&ancestors, entry.value);
        const struct restic_origin *origin = find(&ancestors, vm);
        if (origin == nullptr || ancestors.items[0].until_ms <= latest_ms ||
            !find_heir(flows, entry.name + strlen(TIMELINE_PREFIX), &listed))
            continue;

        latest_ms = ancestors.items[0].until_ms;
        *owner = (struct timeline_owner){listed.info.id, origin->until_ms};
    }
    return latest_ms > 0;
}

bool node_timeline_has(const struct node_flows *flows, const struct ppn_request_id *vm,
                       const struct restic_snapshot *backup)
{
    struct timeline_owner owner;

    return node_timeline_find_owner(flows, &backup->vm, &owner) &&
           ppn_request_id_equal(&owner.vm, vm) && backup->unix_ms <= owner.until_ms;
}

struct restic_origin node_timeline_origin(const struct node_flows *flows,
                                          const struct ppn_request_id *vm)
{
    struct timeline_ancestors ancestors = {};

    add_recorded(&ancestors, node_shared_get(flows->shared, setting_name(vm).text));
    return ancestors.items[0];
}

/* ---- restoring ---- */

static struct restic_origin tagged_origin(const struct restic_snapshot *backups, size_t count,
                                          const struct ppn_request_id *vm)
{
    for (size_t i = 0; i < count; i++)
        if (ppn_request_id_equal(&backups[i].vm, vm) && backups[i].origin.until_ms > 0)
            return backups[i].origin;
    return (struct restic_origin){};
}

void node_timeline_trace(const struct node_flows *flows, const struct ppn_request_id *original,
                         const struct restic_snapshot *backups, size_t count,
                         struct timeline_ancestors *ancestors)
{
    /* A backup that exists already is from before the restore, even if a clock was wrong. */
    struct restic_origin nearest = {*original, os_clock_wall().unix_ms};
    for (size_t i = 0; i < count; i++)
        if (ppn_request_id_equal(&backups[i].vm, original) && backups[i].unix_ms > nearest.until_ms)
            nearest.until_ms = backups[i].unix_ms;

    *ancestors = (struct timeline_ancestors){};
    add(ancestors, nearest);
    for (size_t i = 0; i + 1 == ancestors->count; i++) {
        const struct ppn_request_id *vm = &ancestors->items[i].vm;
        const json_t *setting = node_shared_get(flows->shared, setting_name(vm).text);
        if (setting != nullptr) {
            add_recorded(ancestors, setting);
            return;
        }
        add(ancestors, tagged_origin(backups, count, vm));
    }
}

static void log_failure(void *, const struct ppn_failure *failure)
{
    if (failure != nullptr)
        ppn_log(PPN_LOG_WARN, "backup-timeline", "cause=\"%s\"", failure->text);
}

void node_timeline_continue(const struct node_flows *flows, const struct ppn_request_id *heir,
                            const struct timeline_ancestors *ancestors)
{
    struct ppn_failure failure;
    json_t *list = json_array();

    for (size_t i = 0; i < ancestors->count; i++)
        (void)json_array_append_new(list, json_pack("{s:o, s:I}", "vm",
                                                    ppn_json_uuid(&ancestors->items[i].vm), "until",
                                                    (json_int_t)ancestors->items[i].until_ms));

    json_auto_t *value = json_pack("{s:o}", "ancestors", list);
    if (value != nullptr &&
        node_shared_set(flows->shared, setting_name(heir).text, value, NODE_SHARED_PRIVATE,
                        log_failure, nullptr, &failure) != PPN_OK)
        log_failure(nullptr, &failure);
}
