// SPDX-License-Identifier: ISC
/* Reads and writes snapshots.json, and copies the firmware state of snapshots. */

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/json.h"
#include "lib/base/log.h"
#include "lib/model/disk_layout.h"
#include "lib/os/os_file.h"
#include "vm/disk/vm_snapshots.h"
#include "vm/qemu/vm_firmware_file.h"
#include "vm/qemu/vm_uefi.h"

enum { GIB_SHIFT = 30 };

static const char *const state_names[] = {"taking", "ready", "removing"};

/* Returns a flat list of each disk's offset in GiB and its size, or NULL if there are no data
 * disks. The format is compact because older releases refuse a file that is larger than
 * VM_SNAPSHOTS_FILE_MAX. */
static json_t *data_disks_json(const struct vm_snapshot *snapshot)
{
    json_t *numbers = snapshot->data_disks[0] != 0 ? json_array() : NULL;

    for (uint32_t i = 0; i < PPN_DATA_DISKS_MAX && snapshot->data_disks[i] != 0; i++) {
        (void)json_array_append_new(
            numbers, json_integer((json_int_t)(snapshot->data_disk_offsets[i] >> GIB_SHIFT)));
        (void)json_array_append_new(numbers, json_integer((json_int_t)snapshot->data_disks[i]));
    }
    return numbers;
}

static bool parse_data_disks(struct vm_snapshot *snapshot, const json_t *numbers)
{
    if (numbers &&
        (!json_is_array(numbers) || json_array_size(numbers) > 2 * (size_t)PPN_DATA_DISKS_MAX))
        return false;

    for (size_t i = 0; 2 * i < json_array_size(numbers); i++) {
        uint64_t gib = (uint64_t)json_integer_value(json_array_get(numbers, 2 * i));
        uint64_t bytes = (uint64_t)json_integer_value(json_array_get(numbers, (2 * i) + 1));
        if (gib == 0 || gib > PPN_DISKS_SPAN_MAX >> GIB_SHIFT || bytes == 0 ||
            bytes > PPN_DISKS_SPAN_MAX)
            return false;

        snapshot->data_disk_offsets[i] = gib << GIB_SHIFT;
        snapshot->data_disks[i] = bytes;
    }
    return true;
}

static json_t *snapshot_json(const struct vm_snapshot *snapshot)
{
    return json_pack("{s:o, s:s, s:s, s:s, s:I, s:s, s:I, s:I, s:I, s:o*}", "id",
                     ppn_json_uuid(&snapshot->id), "name", snapshot->name, "state",
                     state_names[snapshot->state], "guest", vm_snapshot_guest_name(snapshot->guest),
                     "created_unix_ms", (json_int_t)snapshot->created_unix_ms, "vm_name",
                     snapshot->vm_name, "memory_bytes", (json_int_t)snapshot->memory_bytes,
                     "disk_bytes", (json_int_t)snapshot->disk_bytes, "vcpus",
                     (json_int_t)snapshot->vcpus, "data_disks", data_disks_json(snapshot));
}

char *vm_snapshots_text(const struct vm_snapshots *list)
{
    json_t *all = json_array();
    bool ok = true;
    for (uint32_t i = 0; i < list->count; i++)
        ok &= json_array_append_new(all, snapshot_json(&list->all[i])) == 0;
    json_auto_t *root = json_pack("{s:i, s:o, s:o, s:b, s:I, s:o}", "version", VM_SNAPSHOTS_VERSION,
                                  "reverting", ppn_json_uuid(&list->reverting), "reverted",
                                  ppn_json_uuid(&list->reverted), "unchecked", list->unchecked,
                                  "held_bytes", (json_int_t)list->held_bytes, "snapshots", all);
    return root && ok ? json_dumps(root, JSON_INDENT(1)) : NULL;
}

static bool parse_name(char to[static PPN_NAME_MAX + 1], const char *name)
{
    return (!name[0] || ppn_name_valid(name)) && ppn_text_copy(to, PPN_NAME_MAX + 1, name);
}

static bool parse_states(struct vm_snapshot *snapshot, const char *state, const char *guest)
{
    for (snapshot->state = 0; strcmp(state, state_names[snapshot->state]) != 0; snapshot->state++)
        if (snapshot->state == VM_SNAPSHOT_REMOVING)
            return false;
    for (snapshot->guest = 0; strcmp(guest, vm_snapshot_guest_name(snapshot->guest)) != 0;
         snapshot->guest++)
        if (snapshot->guest == VM_SNAPSHOT_STOPPED)
            return false;
    return true;
}

static bool add_snapshot(struct vm_snapshots *list, json_t *object)
{
    struct vm_snapshot snapshot = {0};
    const char *id = "", *name = "", *state = "", *guest = "", *vm_name = "";
    json_int_t created = 0, memory = 0, disk = 0, vcpus = 0;
    if (json_unpack(object, "{s:s, s:s, s:s, s:s, s:I, s:s, s:I, s:I, s:I}", "id", &id, "name",
                    &name, "state", &state, "guest", &guest, "created_unix_ms", &created, "vm_name",
                    &vm_name, "memory_bytes", &memory, "disk_bytes", &disk, "vcpus", &vcpus) != 0 ||
        ppn_request_id_parse(id, &snapshot.id) || !parse_name(snapshot.name, name) ||
        !parse_name(snapshot.vm_name, vm_name) || !parse_states(&snapshot, state, guest) ||
        memory < 0 || disk < 0 || vcpus < 0 || vcpus > UINT32_MAX ||
        !parse_data_disks(&snapshot, json_object_get(object, "data_disks")))
        return false;
    if (list->count == VM_SNAPSHOTS_MAX || vm_snapshots_by_id(list, &snapshot.id) ||
        vm_snapshots_by_name(list, snapshot.name))
        return false;
    snapshot.created_unix_ms = created;
    snapshot.memory_bytes = (uint64_t)memory;
    snapshot.disk_bytes = (uint64_t)disk;
    snapshot.vcpus = (uint32_t)vcpus;
    list->all[list->count++] = snapshot;
    return true;
}

static bool parse_list(struct vm_snapshots *list, json_t *root)
{
    const char *reverting = "", *reverted = "";
    int unchecked = 0;
    json_int_t held = 0;
    json_t *all = NULL;
    if (json_unpack(root, "{s:s, s:s, s:b, s:I, s:o}", "reverting", &reverting, "reverted",
                    &reverted, "unchecked", &unchecked, "held_bytes", &held, "snapshots",
                    &all) != 0 ||
        ppn_request_id_parse(reverting, &list->reverting) ||
        ppn_request_id_parse(reverted, &list->reverted) || held < 0 || !json_is_array(all))
        return false;
    list->unchecked = unchecked != 0;
    list->held_bytes = (uint64_t)held;
    for (size_t i = 0; i < json_array_size(all); i++)
        if (!add_snapshot(list, json_array_get(all, i)))
            return false;
    return true;
}

enum ppn_error vm_snapshots_parse(struct ppn_slice text, struct vm_snapshots *list,
                                  struct ppn_failure *failure)
{
    enum ppn_error error = PPN_OK;
    memset(list, 0, sizeof(*list));
    json_t *root =
        text.size <= VM_SNAPSHOTS_FILE_MAX
            ? json_loadb((const char *)text.data, text.size, JSON_REJECT_DUPLICATES, NULL)
            : NULL;
    json_int_t version = json_integer_value(json_object_get(root, "version"));
    if (version > VM_SNAPSHOTS_VERSION)
        error = ppn_fail(failure, PPN_ERROR_VERSION,
                         "a newer PPN wrote the VM's " VM_SNAPSHOTS_FILE "; upgrade its node");
    else if (version < 1 || !parse_list(list, root))
        error = ppn_fail(failure, PPN_ERROR_INVALID, "the VM's " VM_SNAPSHOTS_FILE " is damaged");
    json_decref(root);
    if (error)
        memset(list, 0, sizeof(*list));
    return error;
}

static enum ppn_error read_one(const char *directory, const char *name, struct vm_snapshots *list,
                               struct ppn_failure *failure)
{
    char path[OS_PATH_MAX];
    uint8_t *bytes = NULL;
    size_t size = 0;
    enum ppn_error error = os_path_join(path, sizeof(path), directory, name);
    if (!error)
        error = os_file_read(path, VM_SNAPSHOTS_FILE_MAX, &bytes, &size, failure);
    if (!error)
        error = vm_snapshots_parse(ppn_slice(bytes, size), list, failure);
    free(bytes);
    return error == PPN_ERROR_TOO_BIG ? PPN_ERROR_INVALID : error;
}

enum ppn_error vm_snapshots_read(const char *directory, struct vm_snapshots *list,
                                 struct ppn_failure *failure)
{
    memset(list, 0, sizeof(*list));
    enum ppn_error error = read_one(directory, VM_SNAPSHOTS_FILE, list, failure);
    if (error != PPN_ERROR_INVALID)
        return error == PPN_ERROR_NOT_FOUND ? PPN_OK : error;
    if (read_one(directory, VM_SNAPSHOTS_OLD, list, NULL))
        return ppn_fail(failure, PPN_ERROR_CORRUPT,
                        "the VM's list of snapshots is damaged. Take a new snapshot, and the "
                        "others will be listed again as recovered-N");
    /* The states in the previous version of the file are out of date, and only the disk shows what
     * actually happened. */
    for (uint32_t i = 0; i < list->count; i++)
        list->all[i].state = VM_SNAPSHOT_READY;
    return PPN_OK;
}

struct sweep {
    const char *directory;
    const struct vm_snapshots *list;
};

static bool sweep_one(void *context, const char *name)
{
    const struct sweep *sweep = context;
    struct ppn_request_id id;
    char path[OS_PATH_MAX];
    if (!vm_snapshots_firmware_id(name, &id))
        return true;
    for (uint32_t i = 0; i < sweep->list->count; i++)
        if (ppn_request_id_equal(&sweep->list->all[i].id, &id))
            return true;
    if (os_path_join(path, sizeof(path), sweep->directory, name) == PPN_OK)
        (void)!os_file_remove(path, NULL); /* on failure, the next write tries again */
    return true;
}

enum ppn_error vm_snapshots_write(const char *directory, const struct vm_snapshots *list,
                                  struct ppn_failure *failure)
{
    char path[OS_PATH_MAX], old[OS_PATH_MAX];
    if (os_path_join(path, sizeof(path), directory, VM_SNAPSHOTS_FILE) ||
        os_path_join(old, sizeof(old), directory, VM_SNAPSHOTS_OLD))
        return ppn_fail(failure, PPN_ERROR_TOO_BIG, "the path of the VM's folder is too long");
    char *text = vm_snapshots_text(list);
    if (!text)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    enum ppn_error error =
        os_file_exchange(path, old, ppn_slice(text, strlen(text)), 0600, failure);
    free(text);
    if (!error)
        (void)!os_directory_each(directory, sweep_one, &(struct sweep){directory, list}, NULL);
    return error;
}

/* Overwrites in place, which works on a full disk. An interrupted copy is repeated. */
static enum ppn_error write_in_place(const char *path, struct ppn_slice bytes,
                                     struct ppn_failure *failure)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    errno = fd < 0 ? errno : ENOSPC; /* the cause of a short write */
    bool ok = fd >= 0 && write(fd, bytes.data, bytes.size) == (ssize_t)bytes.size &&
              ftruncate(fd, (off_t)bytes.size) == 0 && fsync(fd) == 0;
    int number = errno;
    os_close(&fd);
    return ok ? PPN_OK : ppn_fail(failure, os_errno(number), "%s: %s", path, strerror(number));
}

static enum ppn_error copy_firmware_file(const char *directory, enum vm_firmware_state which,
                                         const char *kept, bool back, struct ppn_failure *failure)
{
    char path[OS_PATH_MAX];
    struct ppn_failure cause = {0};
    uint8_t *bytes = NULL;
    size_t size = 0;
    if (os_path_join(path, sizeof(path), directory,
                     back ? vm_firmware_state_kind(which)->name : kept))
        return ppn_fail(failure, PPN_ERROR_TOO_BIG, "the path of the VM's folder is too long");
    enum ppn_error error =
        back ? vm_firmware_state_read_copy(directory, which, kept, &bytes, &size, &cause)
             : vm_firmware_state_read(directory, which, &bytes, &size, &cause);
    if (error == PPN_ERROR_CORRUPT)
        ppn_log(PPN_LOG_WARN, "vm-snapshot", "file=%s/%s cause=\"%s\"", directory, kept,
                cause.text);
    if (error == PPN_ERROR_NOT_FOUND || error == PPN_ERROR_CORRUPT)
        return PPN_OK;
    if (error)
        return ppn_fail(failure, error, "%s", cause.text);
    error = write_in_place(path, ppn_slice(bytes, size), failure);
    free(bytes);
    return error;
}

enum ppn_error vm_snapshot_copy_firmware(const char *directory, const struct vm_snapshot *snapshot,
                                         bool back, struct ppn_failure *failure)
{
    enum ppn_error error = PPN_OK;
    for (enum vm_firmware_state which = 0; !error && which < VM_FIRMWARE_STATES; which++) {
        char kept[VM_SNAPSHOT_TAG];
        vm_snapshot_firmware_file(&snapshot->id, which, kept);
        error = copy_firmware_file(directory, which, kept, back, failure);
    }
    return error;
}

struct reset {
    const char *directory;
    struct ppn_failure *failure;
    enum ppn_error error;
};

/* This uses the files instead of the list, because a damaged list is later rebuilt from the
 * disk. */
static bool reset_one(void *context, const char *name)
{
    struct reset *reset = context;
    struct ppn_request_id id;
    char variables[VM_SNAPSHOT_TAG];
    if (!vm_snapshots_firmware_id(name, &id))
        return true;
    vm_snapshot_firmware_file(&id, VM_FIRMWARE_STATE_UEFI, variables);
    if (strcmp(name, variables) == 0)
        reset->error = copy_firmware_file(reset->directory, VM_FIRMWARE_STATE_UEFI, name, false,
                                          reset->failure);
    return reset->error == PPN_OK;
}

enum ppn_error vm_snapshots_reset_uefi(const char *directory, struct ppn_failure *failure)
{
    struct reset reset = {directory, failure, PPN_OK};
    enum ppn_error error = vm_uefi_create("", directory, failure);
    if (!error)
        error = os_directory_each(directory, reset_one, &reset, failure);
    return error ? error : reset.error;
}

enum ppn_error vm_snapshot_copy_fetched_firmware(const char *directory, bool sealed,
                                                 struct ppn_failure *failure)
{
    enum ppn_error error = PPN_OK;
    for (enum vm_firmware_state which = 0; !error && which < VM_FIRMWARE_STATES; which++) {
        char fetched[VM_SNAPSHOT_TAG];
        if (sealed && which == VM_FIRMWARE_STATE_UEFI)
            continue;
        (void)snprintf(fetched, sizeof(fetched), VM_FETCHED_FOLDER "/%s",
                       vm_firmware_state_kind(which)->name);
        error = copy_firmware_file(directory, which, fetched, true, failure);
    }
    return error;
}
