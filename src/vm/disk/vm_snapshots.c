// SPDX-License-Identifier: ISC
#include "vm/disk/vm_snapshots.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/json.h"
#include "lib/model/disk_fit.h"

#define TAG_PREFIX       "ppn-"
#define TEMPORARY_PREFIX "ppn-temporary-"
#define FIRMWARE_PREFIX  "snapshot-"

void vm_snapshot_tag(const struct vm_snapshot *snapshot, char tag[static VM_SNAPSHOT_TAG])
{
    char uuid[PPN_UUID_TEXT];
    ppn_request_id_text(&snapshot->id, uuid);
    (void)snprintf(tag, VM_SNAPSHOT_TAG, "%s%s", snapshot->name[0] ? TAG_PREFIX : TEMPORARY_PREFIX,
                   uuid);
}

void vm_snapshot_firmware_file(const struct ppn_request_id *id, enum vm_firmware_state which,
                               char name[static VM_SNAPSHOT_TAG])
{
    char uuid[PPN_UUID_TEXT];
    ppn_request_id_text(id, uuid);
    (void)snprintf(name, VM_SNAPSHOT_TAG, FIRMWARE_PREFIX "%s%s", uuid,
                   vm_firmware_state_kind(which)->suffix);
}

/* Whether the text is exactly the prefix, an id as we write it, and the suffix. */
static bool id_between(const char *text, const char *prefix, const char *suffix,
                       struct ppn_request_id *id)
{
    char uuid[PPN_UUID_TEXT], again[PPN_UUID_TEXT];
    size_t at = strlen(prefix);
    if (strncmp(text, prefix, at) != 0)
        return false;
    (void)ppn_text_copy(uuid, sizeof(uuid), text + at);
    if (ppn_request_id_parse(uuid, id))
        return false;
    ppn_request_id_text(id, again);
    return strcmp(uuid, again) == 0 && strcmp(text + at + strlen(uuid), suffix) == 0;
}

bool vm_snapshots_firmware_id(const char *name, struct ppn_request_id *id)
{
    for (enum vm_firmware_state which = 0; which < VM_FIRMWARE_STATES; which++)
        if (id_between(name, FIRMWARE_PREFIX, vm_firmware_state_kind(which)->suffix, id))
            return true;
    return false;
}

bool vm_snapshots_own_file(const char *name)
{
    struct ppn_request_id id;
    return strcmp(name, VM_SNAPSHOTS_FILE) == 0 || vm_snapshots_firmware_id(name, &id);
}

const char *vm_snapshot_guest_name(enum vm_snapshot_guest guest)
{
    static const char *const names[] = {"running", "frozen", "stopped"};
    PPN_ASSERT(guest <= VM_SNAPSHOT_STOPPED);
    return names[guest];
}

enum ppn_error vm_snapshot_check_fit(const struct vm_snapshot *snapshot,
                                     const struct ppn_vm_config *config,
                                     struct ppn_failure *failure)
{
    struct ppn_demand disks = {.disk_bytes = snapshot->disk_bytes};

    memcpy(disks.data_disks, snapshot->data_disks, sizeof(disks.data_disks));
    memcpy(disks.data_disk_offsets, snapshot->data_disk_offsets, sizeof(disks.data_disk_offsets));
    return ppn_disks_check_fit(config, &disks, "the snapshot", failure);
}

struct vm_snapshot *vm_snapshots_by_id(struct vm_snapshots *list, const struct ppn_request_id *id)
{
    for (uint32_t i = 0; i < list->count; i++)
        if (ppn_request_id_equal(&list->all[i].id, id))
            return &list->all[i];
    return NULL;
}

struct vm_snapshot *vm_snapshots_by_name(struct vm_snapshots *list, const char *name)
{
    for (uint32_t i = 0; name[0] && i < list->count; i++)
        if (strcmp(list->all[i].name, name) == 0)
            return &list->all[i];
    return NULL;
}

void vm_snapshots_drop(struct vm_snapshots *list, struct vm_snapshot *snapshot)
{
    PPN_ASSERT(snapshot >= list->all && snapshot < list->all + list->count);
    list->count--;
    memmove(snapshot, snapshot + 1,
            (size_t)(list->all + list->count - snapshot) * sizeof(*snapshot));
}

bool vm_snapshots_unfinished(const struct vm_snapshots *list)
{
    for (uint32_t i = 0; i < list->count; i++)
        if (list->all[i].state != VM_SNAPSHOT_READY)
            return true;
    return !ppn_request_id_equal(&list->reverting, &(struct ppn_request_id){0});
}

void vm_snapshots_free_name(const struct vm_snapshots *list, const char *prefix,
                            char name[static PPN_NAME_MAX + 1])
{
    enum { DIGITS_MAX = 18 };
    uint64_t number = 1;
    size_t at = strlen(prefix);
    PPN_ASSERT(at + 1 + DIGITS_MAX + 1 <= PPN_NAME_MAX);
    for (uint32_t i = 0; i < list->count; i++) {
        const char *used = list->all[i].name;
        if (strncmp(used, prefix, at) != 0 || used[at] != '-' || strlen(used + at + 1) > DIGITS_MAX)
            continue;
        uint64_t next = strtoull(used + at + 1, NULL, 10) + 1;
        if (used[at + 1] != '-' && next > number)
            number = next;
    }
    /* A user may have chosen a name with more digits. */
    for (bool taken = true; taken; number++) {
        (void)snprintf(name, PPN_NAME_MAX + 1, "%s-%" PRIu64, prefix, number);
        taken = false;
        for (uint32_t i = 0; i < list->count; i++)
            taken |= strcmp(list->all[i].name, name) == 0;
    }
}

static bool in_disk(const struct vm_snapshot *snapshot, const json_t *found)
{
    char tag[VM_SNAPSHOT_TAG];
    vm_snapshot_tag(snapshot, tag);
    return ppn_json_item(found, "name", tag) != NULL;
}

static void recover(struct vm_snapshots *list, const json_t *found)
{
    struct vm_snapshot snapshot = {.state = VM_SNAPSHOT_READY, .guest = VM_SNAPSHOT_RUNNING};
    bool temporary = id_between(ppn_json_text(found, "name"), TEMPORARY_PREFIX, "", &snapshot.id);
    if (!temporary && !id_between(ppn_json_text(found, "name"), TAG_PREFIX, "", &snapshot.id))
        return;
    if (vm_snapshots_by_id(list, &snapshot.id) || list->count == VM_SNAPSHOTS_MAX)
        return;
    if (!temporary)
        vm_snapshots_free_name(list, "recovered", snapshot.name);
    json_int_t seconds = json_integer_value(json_object_get(found, "date-sec"));
    snapshot.created_unix_ms = seconds > 0 && seconds <= UINT32_MAX ? seconds * 1000 : 0;
    list->all[list->count++] = snapshot;
}

void vm_snapshots_reconcile(struct vm_snapshots *list, const json_t *found,
                            const struct ppn_request_id *keep)
{
    for (uint32_t i = list->count; i-- > 0;)
        if (!in_disk(&list->all[i], found))
            vm_snapshots_drop(list, &list->all[i]);
    for (size_t i = 0; i < json_array_size(found); i++)
        recover(list, json_array_get(found, i));
    for (uint32_t i = 0; i < list->count; i++) {
        struct vm_snapshot *snapshot = &list->all[i];
        if (!snapshot->name[0] && !snapshot->in_use &&
            !(keep && ppn_request_id_equal(&snapshot->id, keep)))
            snapshot->state = VM_SNAPSHOT_REMOVING;
        else if (snapshot->state == VM_SNAPSHOT_TAKING)
            snapshot->state = VM_SNAPSHOT_READY;
    }
}
