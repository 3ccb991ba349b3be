// SPDX-License-Identifier: ISC
#include "vm/host/state/vm_file.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/step.h"
#include "lib/os/os_file.h"
#include "vm/core/vm.h"
#include "vm/core/vm_disk_use.h"
#include "vm/json/vm_json.h"

#define RECORD(member, key, type) PPN_FIELD(struct vm_record, member, key, type)

enum { STORED = PPN_FIELD_STORED, ADDED = PPN_FIELD_STORED | PPN_FIELD_OPTIONAL };

/* Only 0.2.0 writes "first-boot". */
enum { DISK_FIRST_BOOT = VM_DISK_KEPT + 1 };
static const char *const disks[] = {"fresh", "kept", "first-boot"};
static const char *const setups[] = {"none", "begun", "interrupted", "failed"};

_Static_assert(sizeof(disks) / sizeof(disks[0]) == DISK_FIRST_BOOT + 1, "a word for each");
_Static_assert(sizeof(setups) / sizeof(setups[0]) == VM_SETUP_FAILED + 1, "a word for each");

/* What a record has beside its config and its status. */
static const struct ppn_field rows[] = {
    {RECORD(ownership.assignment.owner, "owner", BYTES), .flags = STORED},
    {RECORD(ownership.assignment.attempt, "attempt", NUMBER), .flags = STORED,
     .max = PPN_ATTEMPT_MAX},
    {RECORD(ownership.assignment.signature, "assignment", BYTES), .flags = STORED},
    {RECORD(ownership.epoch, "epoch", NUMBER), .flags = ADDED, .max = INT64_MAX},
    {RECORD(ownership.node, "epoch_node", BYTES), .flags = ADDED},
    {RECORD(ownership.requester, "requester", BYTES), .flags = ADDED},
    {RECORD(ownership.standing, "standing", NUMBER), .flags = ADDED,
     .max = PPN_STANDING_SUPERSEDED},
    {RECORD(moves.first_epoch, "moved_from_epoch", NUMBER), .flags = ADDED | PPN_FIELD_RARE,
     .max = INT64_MAX},
    {RECORD(moves.last_epoch, "moved_to_epoch", NUMBER), .flags = ADDED | PPN_FIELD_RARE,
     .max = INT64_MAX},
    {RECORD(slot, "slot", NUMBER), .flags = STORED, .max = PPN_VMS_MAX - 1},
    {RECORD(kvm, "kvm", BOOL), .flags = STORED},
    {RECORD(want_running, "want_running", BOOL), .flags = STORED},
    {RECORD(removing, "removing", BOOL), .flags = STORED},
    {RECORD(served, "served", BOOL), .flags = STORED},
    {RECORD(disk, "disk", WORD), .flags = STORED, .max = DISK_FIRST_BOOT, .words = disks},
    {RECORD(setup, "setup", WORD), .flags = ADDED | PPN_FIELD_OBSERVED, .max = VM_SETUP_FAILED,
     .words = setups},
    {RECORD(trash_hours, "trash_hours", NUMBER), .flags = STORED, .max = INT32_MAX},
    {RECORD(transit.overlays, "overlays", NUMBER), .flags = ADDED, .max = VM_OVERLAYS_MAX},
    {RECORD(transit.merging, "merging", BOOL), .flags = ADDED},
    {RECORD(transit.sealed, "sealed", BOOL), .flags = ADDED},
    {RECORD(transit.mirror, "mirror", NUMBER), .flags = ADDED, .max = VM_MIRROR_LOST},
    {RECORD(login_secret, "login_secret", BYTES), .flags = STORED},
    {RECORD(login_sealed, "login_sealed", BYTES), .flags = ADDED | PPN_FIELD_RARE},
    {RECORD(firewall_tag, "firewall_tag", BYTES), .flags = ADDED | PPN_FIELD_RARE},
    {RECORD(encrypting, "encrypting", BOOL), .flags = ADDED | PPN_FIELD_RARE},
    {RECORD(imported, "imported", BOOL), .flags = ADDED | PPN_FIELD_RARE},
    {RECORD(verified_update, "verified_update", BYTES), .flags = ADDED | PPN_FIELD_RARE},
    {RECORD(replica_source, "replica_source", BYTES), .flags = ADDED | PPN_FIELD_RARE},
    {RECORD(unconfirmed_epoch, "unconfirmed_epoch", NUMBER), .flags = ADDED | PPN_FIELD_RARE,
     .max = INT64_MAX},
    {RECORD(accounted_epoch, "accounted_epoch", NUMBER), .flags = ADDED | PPN_FIELD_RARE,
     .max = INT64_MAX},
    {RECORD(aside_epoch, "aside_epoch", NUMBER), .flags = ADDED | PPN_FIELD_RARE, .max = INT64_MAX},
};
static const struct ppn_fields record_fields = {rows, sizeof(rows) / sizeof(rows[0])};

uint32_t vm_file_version(const struct vm_record *record)
{
    if (ppn_demand_restricts_network(&record->config.demand) ||
        record->status.address.lan_vlan != 0)
        return VM_FILE_NETWORK_VERSION;
    if (ppn_demand_has_windows_cpu(&record->config.demand) ||
        ppn_windows_devices_any(&record->config.demand.devices) ||
        ppn_windows_devices_any(&record->status.devices))
        return VM_FILE_WINDOWS_VERSION;
    if (ppn_demand_has_data_disks(&record->config.demand))
        return VM_FILE_DISKS_VERSION;
    if (ppn_config_sealed(&record->config) || ppn_app_is_set(&record->config.demand.app))
        return VM_FILE_SEALED_VERSION;
    if (record->config.demand.encrypted || record->encrypting)
        return VM_FILE_ENCRYPTED_VERSION;
    if (ppn_demand_by_hand(&record->config.demand) || record->config.demand.tpm)
        return VM_FILE_DEVICES_VERSION;
    if (ppn_vm_epoch(&record->ownership) > 1 || vm_standalone(record) || vm_is_moving(record))
        return VM_FILE_MOVED_VERSION;
    if (record->config.demand.firmware == PPN_FIRMWARE_UEFI)
        return VM_FILE_UEFI_VERSION;
    return VM_FILE_VERSION;
}

char *vm_file_text(const struct vm_record *record)
{
    char id[PPN_UUID_TEXT];
    ppn_request_id_text(&record->id, id);
    json_t *root = json_pack("{s:i, s:s}", "version", (int)vm_file_version(record), "id", id);
    bool whole = json_object_update_new(root, vm_config_to_json(&record->config)) == 0 &&
                 vm_json_store_address(&record->status.address, root) &&
                 vm_json_store(&ppn_vm_status_fields, &record->status, root) &&
                 vm_json_store(&record_fields, record, root);
    char *text = whole ? json_dumps(root, JSON_INDENT(2)) : NULL;
    json_decref(root);
    return text;
}

/* What an older record means by the keys that it lacks. 0.2.0 also drops the keys that it does not
 * know when it writes a record again. */
static void complete(const json_t *root, struct vm_record *record)
{
    if ((int)record->disk == DISK_FIRST_BOOT) {
        record->disk = VM_DISK_KEPT;
        record->setup = VM_SETUP_BEGUN;
    }
    if (!json_object_get(root, "isolation_min"))
        ppn_vm_config_infer(&record->config, &record->status);
    vm_config_bind(&record->config, &record->id, &record->status.address);
}

/* Reads all that it can. Returns a key outside the config that is missing or wrong, or NULL. */
static const char *read_beside_config(const json_t *root, struct vm_record *record)
{
    const char *id = json_string_value(json_object_get(root, "id"));
    const char *address = vm_json_load_address(root, &record->status.address);
    const char *status = vm_json_load(&ppn_vm_status_fields, root, &record->status);
    const char *rest = vm_json_load(&record_fields, root, record);
    if (!id || ppn_request_id_parse(id, &record->id))
        return "id";
    if (record->status.state > PPN_VM_TRASHED)
        return "state";
    if (address)
        return address;
    return status ? status : rest;
}

static enum ppn_error read_root(const json_t *root, struct vm_record *record,
                                struct ppn_failure *failure)
{
    struct ppn_failure cause = {0};
    json_int_t version = json_integer_value(json_object_get(root, "version"));
    enum ppn_error error = vm_config_from_json(root, &record->config, &cause);
    const char *wrong = read_beside_config(root, record);
    complete(root, record);
    if (version < 1)
        wrong = "version";
    if (!wrong && version >= VM_FILE_UEFI_VERSION && !json_object_get(root, "firmware"))
        wrong = "firmware";
    if (!wrong && version < VM_FILE_MOVED_VERSION && vm_standalone(record))
        wrong = "image_hash";
    if (!wrong && version < VM_FILE_ENCRYPTED_VERSION && record->config.demand.encrypted)
        wrong = "version";
    if (!error && wrong)
        error = ppn_fail(&cause, PPN_ERROR_INVALID, "\"%s\" is missing or wrong", wrong);
    /* A version above the one that we would write stands for something that we do not know. */
    bool damaged = error && version <= VM_FILE_NETWORK_VERSION;
    if (!damaged && version > vm_file_version(record))
        return ppn_fail(failure, PPN_ERROR_VERSION,
                        "a newer version of PPN wrote its record; upgrade this machine");
    if (error)
        return ppn_fail_with(failure, error, cause.advice, VM_FILE_NAME ": %s", cause.text);
    if (vm_record_check(record))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        VM_FILE_NAME ": its fields contradict each other");
    return PPN_OK;
}

enum ppn_error vm_file_parse(struct ppn_slice bytes, struct vm_record *record,
                             struct ppn_failure *failure)
{
    json_error_t where;
    memset(record, 0, sizeof(*record));
    json_t *root = json_loadb((const char *)bytes.data, bytes.size, JSON_REJECT_DUPLICATES, &where);
    if (!json_is_object(root)) {
        json_decref(root);
        return ppn_fail(failure, PPN_ERROR_INVALID, VM_FILE_NAME " line %d: %s",
                        root ? 1 : where.line, root ? "not a JSON object" : where.text);
    }
    enum ppn_error error = read_root(root, record, failure);
    json_decref(root);
    return error;
}

enum ppn_error vm_file_read(const char *directory, const char *name, struct vm_record *record,
                            struct ppn_failure *failure)
{
    char path[OS_PATH_MAX];
    uint8_t *bytes = NULL;
    size_t size = 0;
    memset(record, 0, sizeof(*record));
    enum ppn_error error = os_path_join(path, sizeof(path), directory, name);
    if (!error)
        error = os_file_read(path, VM_FILE_MAX, &bytes, &size, failure);
    if (!error)
        error = vm_file_parse(ppn_slice(bytes, size), record, failure);
    free(bytes);
    return error;
}

enum ppn_error vm_file_write(const char *directory, const char *text, struct ppn_failure *failure)
{
    char path[OS_PATH_MAX], old[OS_PATH_MAX];
    enum ppn_error error = os_path_join(path, sizeof(path), directory, VM_FILE_NAME);
    if (!error)
        error = os_path_join(old, sizeof(old), directory, VM_FILE_OLD);
    return error ? error
                 : os_file_exchange(path, old, ppn_slice(text, strlen(text)), 0600, failure);
}
