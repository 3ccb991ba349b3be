// SPDX-License-Identifier: ISC
#include "daemon/migrate.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/os/os_file.h"
#include "lib/store/store_legacy.h"
#include "node/pool/old_identity.h"
#include "pool/wire/codec.h"
#include "vm/core/vm.h"
#include "vm/guest/vm_fat.h"
#include "vm/guest/vm_legacy.h"
#include "vm/host/state/vm_file.h"

enum { RECORD_MAJOR = 1, RECORD_FIELDS = 19, RECORD_BYTES_MAX = 1024 };

static void read_fields(struct wire_codec *c, struct vm_record *record)
{
    uint32_t unused;
    wire_message(c, RECORD_MAJOR, RECORD_FIELDS);
    wire_bytes(c, record->id.bytes, PPN_REQUEST_ID_SIZE);
    wire_name(c, record->config.name, false);
    wire_image_name(c, record->config.demand.image, false);
    wire_bytes(c, record->config.demand.image_hash.bytes, PPN_HASH_SIZE);
    wire_u64(c, &record->config.demand.memory_bytes);
    wire_u64(c, &record->config.demand.disk_bytes);
    wire_u32(c, &record->config.demand.vcpus);
    wire_u32(c, &record->slot);
    wire_bool(c, &record->kvm);
    wire_bool(c, &record->want_running);
    wire_bool(c, &record->removing);
    wire_bool(c, &record->status.ready);
    wire_u32(c, &unused); /* whether the disk may be reset */
    wire_u32(c, &unused); /* the state */
    wire_range(c, &record->status.isolation, 0, PPN_ISOLATION_TDX);
    wire_i64(c, &record->status.created_unix_ms);
    wire_text(c, record->status.reason, PPN_REASON_MAX);
    if (wire_more(c))
        wire_bool(c, &record->config.no_network);
    wire_end(c);
}

enum ppn_error node_migrate_record(struct ppn_slice bytes, struct vm_record *record)
{
    static const struct wire_scan_limits limits = {
        .bytes_max = RECORD_BYTES_MAX, .items_max = 64, .depth_max = 2, .minimal = true};
    struct wire_codec c = wire_reading(bytes, &limits);
    *record = (struct vm_record){.served = true, .disk = VM_DISK_KEPT};
    read_fields(&c, record);
    /* No request survives the change of identity, and the migration deletes nothing. So a VM that
     * was being created or removed is kept as a stopped VM. */
    record->removing = false;
    record->status.state = record->want_running ? PPN_VM_RUNNING : PPN_VM_STOPPED;
    bool sound = wire_finish(&c) == PPN_OK && record->status.created_unix_ms >= 0 &&
                 vm_record_check(record) == PPN_OK;
    return sound ? PPN_OK : PPN_ERROR_CORRUPT;
}

enum ppn_error node_migrate_read_settings(const char *directory, struct wire_settings *settings,
                                          struct ppn_failure *failure)
{
    static const char key[] = "settings";
    uint8_t bytes[WIRE_SETTINGS_MAX];
    struct ppn_writer row = ppn_writer(bytes, sizeof(bytes));
    enum ppn_error error =
        store_legacy_get(directory, "meta", ppn_slice(key, strlen(key)), &row, failure);
    if (error == PPN_OK && wire_settings_decode(ppn_written(&row), settings) != PPN_OK)
        return ppn_fail(failure, PPN_ERROR_CORRUPT, "the settings in %s are damaged", directory);
    return error;
}

enum ppn_error node_migrate_read_vm(const char *directory, const struct ppn_request_id *id,
                                    struct vm_record *record, struct ppn_failure *failure)
{
    uint8_t bytes[RECORD_BYTES_MAX];
    struct ppn_writer row = ppn_writer(bytes, sizeof(bytes));
    enum ppn_error error = store_legacy_get(directory, STORE_LEGACY_VMS,
                                            ppn_slice(id->bytes, sizeof(id->bytes)), &row, failure);
    if (error == PPN_OK && node_migrate_record(ppn_written(&row), record) != PPN_OK)
        return ppn_fail(failure, PPN_ERROR_CORRUPT, "a VM's record in %s is damaged", directory);
    return error;
}

static bool has_file(const char *folder, const char *name)
{
    char path[OS_PATH_MAX];
    return os_path_join(path, sizeof(path), folder, name) == PPN_OK && os_file_exists(path);
}

static enum ppn_error add_file(const char *folder, const char *name, struct ppn_slice bytes,
                               struct ppn_failure *failure)
{
    char path[OS_PATH_MAX];
    enum ppn_error error = os_path_join(path, sizeof(path), folder, name);
    return error == PPN_OK ? os_file_replace(path, bytes, 0600, failure) : error;
}

static enum ppn_error keep_seed(const char *folder, struct ppn_failure *failure)
{
    char path[OS_PATH_MAX];
    uint8_t *seed = NULL;
    size_t size = 0;
    if (has_file(folder, VM_LEGACY_SEED) || !has_file(folder, "seed.img"))
        return PPN_OK;
    enum ppn_error error = os_path_join(path, sizeof(path), folder, "seed.img");
    if (error == PPN_OK)
        error = os_file_read(path, VM_FAT_BYTES, &seed, &size, failure);
    if (error == PPN_OK)
        error = add_file(folder, VM_LEGACY_SEED, ppn_slice(seed, size), failure);
    free(seed);
    return error;
}

static enum ppn_error write_vm(const char *folder, const struct vm_record *record,
                               struct ppn_failure *failure)
{
    char *text = vm_file_text(record);
    if (text == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    enum ppn_error error = keep_seed(folder, failure);
    if (error == PPN_OK)
        error = add_file(folder, VM_FILE_NAME, ppn_slice(text, strlen(text)), failure);
    if (error == PPN_OK)
        ppn_log(PPN_LOG_INFO, "vm-migrated", "name=%s from=0.1.0", record->config.name);
    free(text);
    return error;
}

struct walk {
    const char *state_dir;
    char vms[OS_PATH_MAX], old_identity[OS_PATH_MAX];
    enum ppn_error error;
    struct ppn_failure *failure;
};

/* One damaged file must not keep the other VMs from starting. It is tried again at each start. */
static void warn(const char *folder, const struct ppn_failure *failure)
{
    ppn_log(PPN_LOG_WARN, "vm-not-migrated",
            "folder=%s cause=\"%s\" text=\"see /usr/share/doc/ppn/reference/versions.md\"", folder,
            failure->text);
}

static bool visit_vm(void *context, const char *name)
{
    static struct vm_record record;
    struct walk *walk = context;
    struct ppn_request_id id;
    char folder[OS_PATH_MAX];
    if (ppn_request_id_parse(name, &id) != PPN_OK ||
        os_path_join(folder, sizeof(folder), walk->vms, name) != PPN_OK ||
        has_file(folder, VM_FILE_NAME) || has_file(folder, VM_FILE_OLD))
        return true;
    struct ppn_failure unread = {0};
    enum ppn_error error = node_migrate_read_vm(walk->old_identity, &id, &record, &unread);
    /* Replace the store's message, because it advises a new identity, which would discard the
     * working identity. */
    if (error == PPN_ERROR_CORRUPT)
        (void)ppn_fail(&unread, error, "the store in %s is damaged", walk->old_identity);
    if (error != PPN_OK && error != PPN_ERROR_NOT_FOUND)
        warn(folder, &unread);
    if (error != PPN_OK)
        return true;
    error = write_vm(folder, &record, walk->failure);
    if (error == PPN_ERROR_CORRUPT || error == PPN_ERROR_TOO_BIG || error == PPN_ERROR_IO)
        warn(folder, walk->failure);
    else
        walk->error = error;
    return walk->error == PPN_OK;
}

static bool visit_old_identity(void *context, const char *name)
{
    struct walk *walk = context;
    if (strncmp(name, NODE_OLD_IDENTITY, strlen(NODE_OLD_IDENTITY)) != 0 ||
        os_path_join(walk->old_identity, OS_PATH_MAX, walk->state_dir, name) != PPN_OK ||
        !has_file(walk->old_identity, "durable"))
        return true;
    enum ppn_error error = os_directory_each(walk->vms, visit_vm, walk, walk->failure);
    if (error != PPN_OK)
        walk->error = error;
    return walk->error == PPN_OK;
}

enum ppn_error node_migrate_vms(const char *state_dir, struct ppn_failure *failure)
{
    struct walk walk = {.state_dir = state_dir, .failure = failure};
    enum ppn_error error = os_path_join(walk.vms, sizeof(walk.vms), state_dir, "vms");
    if (error == PPN_OK && os_file_exists(walk.vms))
        error = os_directory_each(state_dir, visit_old_identity, &walk, failure);
    return error != PPN_OK ? error : walk.error;
}
