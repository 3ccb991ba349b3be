// SPDX-License-Identifier: ISC
#include "cli/vm/decrypt_source.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <unistd.h>

#include "lib/image/image_qcow2.h"
#include "lib/image/image_qcow2_decode.h"
#include "lib/os/os_file.h"
#include "vm/disk/vm_layer.h"
#include "vm/disk/vm_pack.h"
#include "vm/host/state/vm_conversion_files.h"
#include "vm/host/state/vm_file.h"
#include "vm/qemu/vm_firmware_file.h"
#include "vm/replica/vm_replica_redo.h"

enum { PACK_BYTES_MAX = 16 * 1024 * 1024 };

#define REFUSE(source, ...) DISK_FAIL(&(source)->file.work, __VA_ARGS__)

/* Without O_NONBLOCK, a FIFO instead of a file would block the open. */
static enum ppn_error open_inside(const struct decrypt_source *source, const char *name, int *fd)
{
    return os_file_open_beneath(source->file.work.source, name, O_RDONLY | O_NONBLOCK, 0, fd, NULL);
}

static bool has(const struct decrypt_source *source, const char *name)
{
    struct stat about;
    return fstatat(source->file.work.file.fd, name, &about, AT_SYMLINK_NOFOLLOW) == 0;
}

static bool read_inside(const struct decrypt_source *source, const char *name, size_t most,
                        struct ppn_slice *content)
{
    char path[OS_PATH_MAX];
    uint8_t *bytes = NULL;
    size_t size = 0;
    bool ok = os_path_join(path, sizeof(path), source->file.work.source, name) == PPN_OK &&
              os_file_read(path, most, &bytes, &size, NULL) == PPN_OK;
    *content = ppn_slice(bytes, size);
    return ok;
}

static bool take_record(struct decrypt_source *source, const struct vm_record *record)
{
    source->file.manifest.config = record->config;
    source->file.manifest.original_id = record->id;
    source->file.manifest.no_cloud_init = record->status.no_cloud_init;
    return record->config.demand.encrypted ||
           REFUSE(source, "%s is not encrypted; ppn export writes it into a file",
                  record->config.name);
}

/* ---- the disk ---- */

static bool read_layer(void *context, uint64_t offset, uint8_t *bytes, size_t size)
{
    const struct decrypt_layer *layer = context;
    return pread(layer->fd, bytes, size, (off_t)(layer->start + offset)) == (ssize_t)size;
}

/* QEMU reads zeros beyond the end of a file, and those would be decrypted to noise. */
static bool check_layer(struct decrypt_source *source, const char *name,
                        struct decrypt_layer *layer)
{
    struct image_reader reader = {.read = read_layer, .context = layer, .size_bytes = layer->size};
    struct image_qcow2_cluster last;
    struct ppn_failure failure;
    uint8_t header[VM_LAYER_HEADER];
    uint64_t disk_bytes = 0;
    if (!read_layer(layer, 0, header, sizeof(header)))
        return REFUSE(source, "%s is cut off; copy it again", name);
    if (vm_layer_check(ppn_slice(header, sizeof(header)), &disk_bytes, &failure) != PPN_OK)
        return REFUSE(source, "%s: %s", name, failure.text);
    if (qcow2_decode_header(ppn_slice(header, sizeof(header))).cluster_bytes == 0)
        return REFUSE(source, "the header of %s is damaged; copy it again", name);
    return image_qcow2_check(&reader, &last, NULL) == PPN_OK ||
           REFUSE(source, "%s is cut off, or its tables are damaged; copy it again", name);
}

/* Takes ownership of `fd`. */
static bool add_open_layer(struct decrypt_source *source, const char *name, int fd)
{
    struct decrypt_layer *layer = &source->layers[source->layer_count++];
    struct stat about;
    layer->fd = fd;
    if (fstat(layer->fd, &about) != 0 || !S_ISREG(about.st_mode))
        return REFUSE(source, "%s is not a regular file", name);
    layer->size = (uint64_t)about.st_size;
    layer->changed = about.st_mtim;
    return check_layer(source, name, layer);
}

static bool add_layer(struct decrypt_source *source, const char *name)
{
    int fd;
    enum ppn_error error = open_inside(source, name, &fd);
    if (error != PPN_OK)
        return REFUSE(source, "%s is a part of the disk, and cannot be opened: %s", name,
                      ppn_error_text(error));
    return add_open_layer(source, name, fd);
}

/* ---- the folder of a VM ---- */

/* As when ppn-node starts, the previous record is used only if the disk has no overlay. */
static bool read_record(struct decrypt_source *source, struct vm_record *record)
{
    const char *folder = source->file.work.source;
    struct ppn_failure failure = {.code = PPN_ERROR_IO, .text = VM_FILE_NAME " cannot be read"};
    enum ppn_error error = vm_file_read(folder, VM_FILE_NAME, record, &failure);
    if (error == PPN_OK)
        return true;
    if (error == PPN_ERROR_VERSION || has(source, vm_layer(1).file) ||
        vm_file_read(folder, VM_FILE_OLD, record, NULL) != PPN_OK)
        return REFUSE(source, "%s", failure.text);
    record->transit.overlays = 0;
    return true;
}

/* After an interrupted "ppn encrypt", a new file may not have been renamed yet. */
static bool open_vm(struct decrypt_source *source)
{
    static const char new_disk[] = VM_CONVERSION_NEW "/disk.qcow2";
    static const char new_tpm[] = VM_CONVERSION_NEW "/" VM_TPM_STATE;
    static struct vm_record record;
    const char *folder = source->file.work.source;
    if (!read_record(source, &record) || !take_record(source, &record) ||
        !add_layer(source,
                   record.encrypting && has(source, new_disk) ? new_disk : vm_layer(0).file))
        return false;
    for (uint32_t number = 1; number <= record.transit.overlays; number++)
        if (!add_layer(source, vm_layer(number).file))
            return false;
    for (enum vm_firmware_state kind = 0; kind < VM_FIRMWARE_STATES; kind++) {
        uint8_t **bytes = &source->firmware[kind];
        size_t *size = &source->firmware_sizes[kind];
        bool unplaced = kind == VM_FIRMWARE_STATE_TPM && record.encrypting && has(source, new_tpm);
        if ((unplaced ? vm_firmware_state_read_copy(folder, kind, new_tpm, bytes, size, NULL)
                      : vm_firmware_state_read(folder, kind, bytes, size, NULL)) != PPN_OK)
            *bytes = NULL;
    }
    return true;
}

/* ---- the folder of a replica ---- */

static void keep_firmware_state(struct decrypt_source *source, enum vm_firmware_state kind,
                                struct ppn_slice content)
{
    if (source->firmware[kind] != NULL || !vm_firmware_state_complete(kind, content))
        return;
    source->firmware[kind] = malloc(content.size);
    source->firmware_sizes[kind] = content.size;
    if (source->firmware[kind] != NULL)
        memcpy(source->firmware[kind], content.data, content.size);
}

static bool read_pack(struct decrypt_source *source, const char *name)
{
    static struct vm_record record;
    struct ppn_failure failure = {.code = PPN_ERROR_INVALID,
                                  .text = "it is missing, damaged or cut off"};
    struct ppn_slice pack, content;
    bool ok = read_inside(source, name, PACK_BYTES_MAX, &pack) &&
              vm_pack_find(pack, VM_FILE_NAME, &content) &&
              vm_file_parse(content, &record, &failure) == PPN_OK;
    for (enum vm_firmware_state kind = 0; ok && kind < VM_FIRMWARE_STATES; kind++)
        if (vm_pack_find(pack, vm_firmware_state_kind(kind)->name, &content))
            keep_firmware_state(source, kind, content);
    free((void *)pack.data);
    if (!ok)
        return REFUSE(source, "its file \"%s\" has the VM's key: %s", name, failure.text);
    return take_record(source, &record);
}

/* The folder may have any name by now, so the id is taken from the file itself. */
static enum ppn_error read_facts(const struct decrypt_source *source, struct ppn_request_id *id,
                                 struct vm_replica_facts *facts)
{
    struct ppn_slice text;
    enum ppn_error error = PPN_ERROR_INVALID;
    bool read = read_inside(source, VM_REPLICA_STATE, VM_REPLICA_FACTS_MAX, &text);
    json_t *root = read ? json_loadb((const char *)text.data, text.size, 0, NULL) : NULL;
    const char *named = json_string_value(json_object_get(root, "id"));
    if (named != NULL && ppn_request_id_parse(named, id) == PPN_OK)
        error = vm_replica_facts_parse(text, id, facts);
    json_decref(root);
    free((void *)text.data);
    return error;
}

/* The increment of an open record may be half applied, and its next.qcow2 was never synced. */
static bool add_redo_layer(struct decrypt_source *source, const struct ppn_request_id *id)
{
    struct vm_redo *redo = NULL;
    struct ppn_failure failure = {0};
    if (vm_redo_read(source->file.work.source, id, &redo, &failure) != PPN_OK)
        return REFUSE(source, "%s; copy the folder again", failure.text);
    if (redo == NULL || redo->facts.journal == VM_JOURNAL_NONE) {
        free(redo);
        return true;
    }

    int fd = memfd_create(VM_REPLICA_REDO, MFD_CLOEXEC);
    if (fd < 0 || !vm_redo_write_increment(redo, fd)) {
        (void)os_fail(&failure, "the increment in " VM_REPLICA_REDO " cannot be unpacked");
        os_close(&fd);
    }
    free(redo);
    return fd < 0 ? REFUSE(source, "%s", failure.text)
                  : add_open_layer(source, VM_REPLICA_REDO, fd);
}

/* An increment in the journal may be half applied, so it is read on top of the disk. */
static bool open_replica(struct decrypt_source *source)
{
    struct vm_replica_facts facts = {0};
    struct ppn_request_id id;
    bool next_disk = has(source, VM_REPLICA_NEXT_DISK);
    enum ppn_error error = read_facts(source, &id, &facts);
    if (error == PPN_ERROR_VERSION)
        return REFUSE(source,
                      "it was written by a newer version of PPN; upgrade PPN on this machine");
    if (error != PPN_OK && next_disk)
        return REFUSE(source,
                      VM_REPLICA_STATE " is damaged, and only it says whether " VM_REPLICA_NEXT_DISK
                                       " belongs to the disk");
    if (error != PPN_OK)
        facts = (struct vm_replica_facts){0};
    if (facts.damage[0] != '\0')
        disk_report(&source->file.work, "warning: the replica's machine has found it damaged: %s",
                    facts.damage);
    bool next_pack = facts.journal != VM_JOURNAL_NONE && has(source, VM_REPLICA_NEXT_PACK);
    next_disk &= facts.journal > VM_JOURNAL_PACK;
    return read_pack(source, next_pack ? VM_REPLICA_NEXT_PACK : VM_REPLICA_OWN_PACK) &&
           ((next_disk && facts.journal == VM_JOURNAL_REPLACE) ||
            add_layer(source, VM_REPLICA_DISK)) &&
           (!next_disk || add_layer(source, VM_REPLICA_NEXT_DISK)) &&
           (error != PPN_OK || add_redo_layer(source, &id));
}

struct pipe_search {
    const struct decrypt_source *source;
    bool found;
};

static bool check_for_pipe(void *context, const char *name)
{
    struct pipe_search *search = context;
    struct stat about;
    search->found =
        fstatat(search->source->file.work.file.fd, name, &about, 0) == 0 && S_ISFIFO(about.st_mode);
    return !search->found;
}

static bool open_folder(struct decrypt_source *source)
{
    struct pipe_search search = {.source = source};
    (void)!os_directory_each(source->file.work.source, check_for_pipe, &search, NULL);
    if (search.found) /* reading it would block forever */
        return REFUSE(source, "it contains a pipe instead of a file; copy the folder again");
    if (open_inside(source, "lock", &source->lock_fd) == PPN_OK &&
        flock(source->lock_fd, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK)
        return REFUSE(source, "the VM is running, or ppn-node is working on its disk; stop it, or "
                              "decrypt a file written by ppn export");
    if (has(source, VM_FILE_NAME) || has(source, VM_FILE_OLD))
        return open_vm(source);
    if (has(source, VM_REPLICA_STATE) || has(source, VM_REPLICA_OWN_PACK))
        return open_replica(source);
    return REFUSE(source, "it has neither " VM_FILE_NAME " nor " VM_REPLICA_STATE
                          "; give the folder of one VM or replica, such as /var/lib/ppn/vms/ID");
}

/* ---- an export ---- */

static bool open_export(struct decrypt_source *source)
{
    struct import_file *file = &source->file;
    uint8_t magic[4] = {0};
    struct stat about;
    bool bare = pread(file->work.file.fd, magic, sizeof(magic), 0) > 0 &&
                qcow2_decode_header(ppn_slice(magic, sizeof(magic))).has_magic;
    if (bare)
        return REFUSE(source,
                      "a disk file does not contain the VM's key; give the folder that it is in");
    (void)close(file->work.file.fd);
    source->is_export = true;
    if (!import_file_open(file))
        return false;
    if (!file->manifest.config.demand.encrypted)
        return REFUSE(source, "it is not encrypted; you can pass it directly to ppn import");
    int fd = fcntl(file->work.file.fd, F_DUPFD_CLOEXEC, 0);
    if (fd < 0 || fstat(fd, &about) != 0)
        return REFUSE(source, "%s", strerror(errno));
    source->layers[source->layer_count++] = (struct decrypt_layer){
        fd, file->starts[VM_MANIFEST_DISK], file->manifest.sizes[VM_MANIFEST_DISK], about.st_mtim};
    for (enum vm_firmware_state kind = 0; kind < VM_FIRMWARE_STATES; kind++) {
        static uint8_t bytes[VM_UEFI_VARS_BYTES + VM_TPM_STATE_MAX];
        size_t size = (size_t)file->manifest.sizes[VM_MANIFEST_FIRMWARE + kind];
        if (pread(fd, bytes, size, (off_t)file->starts[VM_MANIFEST_FIRMWARE + kind]) ==
            (ssize_t)size)
            keep_firmware_state(source, kind, ppn_slice(bytes, size));
    }
    return true;
}

bool decrypt_source_open(struct decrypt_source *source)
{
    struct disk_work *work = &source->file.work;
    struct stat about;
    source->lock_fd = -1;
    work->file.fd = open(work->source, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (work->file.fd < 0 || fstat(work->file.fd, &about) != 0)
        return REFUSE(source, "%s%s", strerror(errno), errno == EACCES ? "; use sudo" : "");
    return S_ISDIR(about.st_mode) ? open_folder(source) : open_export(source);
}

bool decrypt_source_unchanged(struct decrypt_source *source)
{
    for (uint32_t i = 0; i < source->layer_count; i++) {
        const struct decrypt_layer *layer = &source->layers[i];
        struct stat about;
        if (fstat(layer->fd, &about) != 0 || about.st_mtim.tv_sec != layer->changed.tv_sec ||
            about.st_mtim.tv_nsec != layer->changed.tv_nsec)
            return REFUSE(source, "it has changed while it was read; try again");
    }
    return true;
}

void decrypt_source_close(struct decrypt_source *source)
{
    while (source->layer_count > 0)
        (void)close(source->layers[--source->layer_count].fd);
    for (enum vm_firmware_state kind = 0; kind < VM_FIRMWARE_STATES; kind++)
        free(source->firmware[kind]);
    if (source->lock_fd >= 0)
        (void)close(source->lock_fd);
    if (source->file.work.file.fd >= 0)
        (void)close(source->file.work.file.fd);
}
