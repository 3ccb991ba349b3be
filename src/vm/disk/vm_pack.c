// SPDX-License-Identifier: ISC
#include "vm/disk/vm_pack.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/assert.h"
#include "lib/base/name.h"
#include "lib/os/os_file.h"
#include "vm/disk/vm_snapshots.h"
#include "vm/disk/vm_timeline.h"
#include "vm/guest/vm_fat.h"
#include "vm/json/vm_json.h"
#include "vm/qemu/vm_firmware_file.h"
#include "vm/replica/core/replica_codec.h"

static const char magic[] = "ppn-pack-1\n";
static const char record_name[] = "record.json";
static const char log_name[] = "console.log";

enum { RECORD_MAX = 64 * 1024, FILE_MAX = 4 * 1024 * 1024, COPY_BYTES = 64 * 1024 };
_Static_assert((int)FILE_MAX >= (int)VM_FAT_BYTES && (int)FILE_MAX >= (int)VM_UEFI_VARS_BYTES,
               "every file fits");

static bool is_seed(const char *name)
{
    return strcmp(name, "seed.img") == 0;
}

/* Whether the file is simply copied into the pack. Firmware state is handled separately, because it
 * needs a consistent read. */
static bool is_packed_as_is(const char *name)
{
    return is_seed(name) || strcmp(name, log_name) == 0 || vm_snapshots_own_file(name);
}

static bool is_packed_without_log(const char *name)
{
    return is_packed_as_is(name) && strcmp(name, log_name) != 0;
}

static bool belongs_in_pack(const char *name)
{
    return is_packed_as_is(name) || vm_firmware_state_named(name) < VM_FIRMWARE_STATES;
}

enum ppn_error vm_pack_entry_parse(const uint8_t bytes[static VM_PACK_ENTRY],
                                   struct vm_pack_entry *entry)
{
    size_t length = strnlen((const char *)bytes, VM_PACK_NAME);
    if (length == VM_PACK_NAME || !ppn_all_zero(bytes + length, VM_PACK_NAME - length))
        return PPN_ERROR_INVALID;
    memcpy(entry->name, bytes, VM_PACK_NAME);
    entry->size = ppn_read_u64(bytes + VM_PACK_NAME);
    bool valid = entry->size == 0;
    if (strcmp(entry->name, record_name) == 0)
        valid = entry->size <= RECORD_MAX;
    else if (length > 0)
        valid =
            !strchr(entry->name, '/') && belongs_in_pack(entry->name) && entry->size <= FILE_MAX;
    return valid ? PPN_OK : PPN_ERROR_INVALID;
}

bool vm_pack_find(struct ppn_slice pack, const char *name, struct ppn_slice *content)
{
    struct vm_pack_entry entry;
    size_t at = strlen(magic);
    bool found = false;
    if (pack.size < at || memcmp(pack.data, magic, at) != 0)
        return false;
    while (pack.size - at >= VM_PACK_ENTRY && !vm_pack_entry_parse(pack.data + at, &entry)) {
        at += VM_PACK_ENTRY;
        if (!entry.name[0] || entry.size > pack.size - at)
            return found && !entry.name[0];
        if (strcmp(entry.name, name) == 0) {
            *content = ppn_slice(pack.data + at, (size_t)entry.size);
            found = true;
        }
        at += (size_t)entry.size;
    }
    return false;
}

/* A pack that is being written or read. Only the first error is kept. */
struct pack {
    const char *directory;
    FILE *file;
    bool (*includes)(const char *name);
    struct ppn_failure *failure;
    enum ppn_error error;
};

static void failed(struct pack *pack, const char *name)
{
    if (!pack->error)
        pack->error = os_fail(pack->failure, "%s/%s", pack->directory, name);
}

static void damaged(struct pack *pack)
{
    if (pack->error)
        return;
    pack->error = PPN_ERROR_INVALID;
    (void)ppn_fail(pack->failure, pack->error, "the files of the VM are damaged or cut off");
}

static FILE *open_file(struct pack *pack, const char *name, bool write)
{
    int fd = -1;
    if (!pack->error)
        pack->error = os_file_open_beneath(pack->directory, name,
                                           write ? O_WRONLY | O_CREAT | O_TRUNC : O_RDONLY,
                                           write ? 0600 : 0, &fd, pack->failure);
    FILE *file = pack->error ? NULL : fdopen(fd, write ? "w" : "r");
    if (!pack->error && !file) {
        failed(pack, name);
        close(fd);
    }
    return file;
}

static void close_written(struct pack *pack, FILE *file, const char *name)
{
    if (fflush(file) != 0 || ferror(file) || fsync(fileno(file)) != 0)
        failed(pack, name);
    (void)fclose(file);
}

/* Copies `size` bytes, and returns how many of them were missing. */
static uint64_t copy(FILE *from, FILE *to, uint64_t size)
{
    uint8_t bytes[COPY_BYTES];
    while (size > 0) {
        size_t wanted = size < sizeof(bytes) ? size : sizeof(bytes);
        size_t got = fread(bytes, 1, wanted, from);
        (void)fwrite(bytes, 1, got, to);
        size -= got;
        if (got < wanted)
            break;
    }
    return size;
}

static void write_entry(struct pack *pack, const char *name, uint64_t size)
{
    uint8_t bytes[VM_PACK_ENTRY] = {0};
    struct ppn_writer writer = ppn_writer(bytes + VM_PACK_NAME, 8);
    (void)ppn_text_copy((char *)bytes, VM_PACK_NAME, name);
    ppn_write_u64(&writer, size);
    (void)fwrite(bytes, 1, sizeof(bytes), pack->file);
}

/* Only the console log can change while it is packed: it grows, or is trimmed. */
static bool write_file(void *context, const char *name)
{
    struct pack *pack = context;
    struct stat about = {0};
    FILE *file = pack->includes(name) ? open_file(pack, name, false) : NULL;
    if (!file)
        return !pack->error;
    bool log = strcmp(name, log_name) == 0;
    if (fstat(fileno(file), &about) != 0)
        failed(pack, name);
    if (about.st_size > FILE_MAX && (!log || fseek(file, about.st_size - FILE_MAX, SEEK_SET) != 0))
        damaged(pack);
    uint64_t size = about.st_size < FILE_MAX ? (uint64_t)about.st_size : FILE_MAX;
    write_entry(pack, name, size);
    uint64_t missing = copy(file, pack->file, size);
    if (missing > 0 && !log)
        failed(pack, name);
    for (; missing > 0; missing--)
        (void)fputc(0, pack->file);
    (void)fclose(file);
    return !pack->error;
}

static void write_firmware_file(struct pack *pack, enum vm_firmware_state which, bool wanted)
{
    uint8_t *bytes = NULL;
    size_t size = 0;
    enum ppn_error error = vm_firmware_state_read(pack->directory, which, &bytes, &size,
                                                  wanted ? pack->failure : NULL);
    if (error) {
        pack->error = wanted ? error : PPN_OK;
        return;
    }
    write_entry(pack, vm_firmware_state_kind(which)->name, size);
    (void)fwrite(bytes, 1, size, pack->file);
    free(bytes);
}

static void write_firmware_state(struct pack *pack, const char *text)
{
    struct ppn_vm_config config = {0};
    json_t *record = json_loads(text, 0, NULL);
    (void)!vm_config_from_json(record, &config, NULL); /* the reader validates the record */
    json_decref(record);
    for (enum vm_firmware_state which = 0; !pack->error && which < VM_FIRMWARE_STATES; which++)
        write_firmware_file(pack, which, vm_firmware_state_wanted(which, &config.demand));
}

enum ppn_error vm_pack_check(const char *directory, const struct ppn_demand *demand,
                             struct ppn_failure *failure)
{
    int fd = -1;
    enum ppn_error error = os_file_open_beneath(directory, "seed.img", O_RDONLY, 0, &fd, failure);
    os_close(&fd);

    for (enum vm_firmware_state which = 0; !error && which < VM_FIRMWARE_STATES; which++) {
        uint8_t *bytes = NULL;
        size_t size = 0;
        /* If the file cannot be opened, a read provides the error message. */
        if (vm_firmware_state_wanted(which, demand) && !vm_firmware_state_stamp(directory, which))
            error = vm_firmware_state_read(directory, which, &bytes, &size, failure);
        free(bytes);
    }
    return error;
}

static enum ppn_error write_pack(const char *directory, const char *name, const char *record,
                                 bool (*includes)(const char *name), struct ppn_failure *failure)
{
    struct pack pack = {.directory = directory, .includes = includes, .failure = failure};
    char path[OS_PATH_MAX];
    /* The old pack is unlinked and not overwritten, since another node may still be pulling it. */
    pack.error = os_path_join(path, sizeof(path), directory, name);
    if (!pack.error)
        pack.error = os_file_remove(path, failure);
    pack.file = open_file(&pack, name, true);
    if (!pack.file)
        return pack.error;
    (void)fputs(magic, pack.file);
    write_entry(&pack, record_name, strlen(record));
    (void)fputs(record, pack.file);
    enum ppn_error error = os_directory_each(directory, write_file, &pack, failure);
    write_firmware_state(&pack, record);
    write_entry(&pack, "", 0);
    close_written(&pack, pack.file, name);
    if (!error)
        error = pack.error;
    return error ? error : os_directory_sync(directory, failure);
}

enum ppn_error vm_pack_write(const char *directory, const char *record, struct ppn_failure *failure)
{
    /* An encrypted VM's console log is left out, because it is plaintext from before the
     * encryption. */
    json_auto_t *root = json_loads(record, 0, NULL);
    bool encrypted = json_is_true(json_object_get(root, "encrypted"));
    return write_pack(directory, VM_PACK_FILE, record,
                      encrypted ? is_packed_without_log : is_packed_as_is, failure);
}

enum ppn_error vm_pack_add_timeline(const char *directory, uint64_t epoch,
                                    struct ppn_failure *failure)
{
    struct pack pack = {.directory = directory, .failure = failure};
    uint8_t bytes[WIRE_REPLICA_TIMELINE_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    struct replica_timeline timeline;
    if (vm_timeline_read(directory, epoch, &timeline, NULL) != PPN_OK)
        return PPN_OK; /* the VM must be able to leave a failing disk */

    timeline = replica_timeline_moved(timeline);
    int fd = -1;
    pack.error = wire_replica_timeline_encode(&timeline, &writer);
    PPN_ASSERT(pack.error == PPN_OK);
    pack.error =
        os_file_open_beneath(directory, VM_PACK_FILE, O_WRONLY | O_APPEND, 0, &fd, failure);
    pack.file = pack.error ? NULL : fdopen(fd, "a");
    if (!pack.file) {
        failed(&pack, VM_PACK_FILE);
        os_close(&fd);
        return pack.error;
    }

    write_entry(&pack, VM_TIMELINE_FILE, ppn_written(&writer).size);
    (void)fwrite(bytes, 1, ppn_written(&writer).size, pack.file);
    close_written(&pack, pack.file, VM_PACK_FILE);
    return pack.error;
}

enum ppn_error vm_pack_write_needed(const char *directory, const char *name, const char *record,
                                    struct ppn_failure *failure)
{
    return write_pack(directory, name, record, is_seed, failure);
}

static bool read_entry(struct pack *pack, struct vm_pack_entry *entry)
{
    uint8_t bytes[VM_PACK_ENTRY];
    if (feof(pack->file) || ferror(pack->file) || fread(bytes, sizeof(bytes), 1, pack->file) != 1 ||
        vm_pack_entry_parse(bytes, entry))
        damaged(pack);
    return !pack->error;
}

static char *read_record(struct pack *pack)
{
    char start[sizeof(magic)] = "";
    struct vm_pack_entry entry = {0};
    if (fread(start, sizeof(magic) - 1, 1, pack->file) != 1 || strcmp(start, magic) != 0 ||
        !read_entry(pack, &entry) || strcmp(entry.name, record_name) != 0) {
        damaged(pack);
        return NULL;
    }
    char *record = calloc(1, entry.size + 1);
    if (!record)
        failed(pack, record_name);
    else if (fread(record, entry.size, 1, pack->file) != 1)
        damaged(pack);
    return record;
}

static void read_files(struct pack *pack)
{
    struct vm_pack_entry entry = {0};
    for (uint32_t count = 0; !pack->error && read_entry(pack, &entry) && entry.name[0]; count++) {
        if (count == VM_PACK_ENTRIES_MAX || !belongs_in_pack(entry.name))
            damaged(pack);
        FILE *file = open_file(pack, entry.name, true);
        if (!file)
            return;
        if (copy(pack->file, file, entry.size) > 0)
            damaged(pack);
        close_written(pack, file, entry.name);
    }
}

/* The timeline is optional, so any other data after the end of the list is ignored. */
static void read_timeline(struct pack *pack)
{
    uint8_t bytes[VM_PACK_ENTRY + WIRE_REPLICA_TIMELINE_MAX];
    struct replica_timeline timeline;
    size_t size = pack->error ? 0 : fread(bytes, 1, sizeof(bytes), pack->file);
    if (size < VM_PACK_ENTRY || memcmp(bytes, VM_TIMELINE_FILE, sizeof(VM_TIMELINE_FILE)) != 0)
        return;

    uint64_t length = ppn_read_u64(bytes + VM_PACK_NAME);
    if (length <= size - VM_PACK_ENTRY &&
        wire_replica_timeline_decode(ppn_slice(bytes + VM_PACK_ENTRY, length), &timeline) ==
            PPN_OK &&
        replica_timeline_can_continue(&timeline))
        pack->error = vm_timeline_write(pack->directory, &timeline, pack->failure);
}

enum ppn_error vm_pack_unpack(const char *directory, char **record, struct ppn_failure *failure)
{
    struct pack pack = {.directory = directory, .failure = failure};
    *record = NULL;
    pack.file = open_file(&pack, VM_PACK_FILE, false);
    if (!pack.file)
        return pack.error;
    *record = read_record(&pack);
    read_files(&pack);
    read_timeline(&pack);
    (void)fclose(pack.file);
    return pack.error ? pack.error : os_directory_sync(directory, failure);
}
