// SPDX-License-Identifier: ISC
#include "cli/image/disk_unpack.h"

#include <curl/curl.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "cli/image/big_file.h"
#include "cli/image/disk_extents.h"
#include "cli/image/disk_stream.h"
#include "lib/base/number.h"
#include "lib/image/image_format.h"
#include "lib/unpack/scratch_file.h"

enum { STORE_ALL = UNPACK_FILES_MAX, STORE_NONE = STORE_ALL + 1, PAGE = 4096 };

/* One pass through an archive. */
struct unpacking {
    struct disk_work *work;
    struct disk_files *files;
    size_t store;           /* the index of the file to store, or STORE_*; others are sampled */
    struct disk_file *open; /* the file that is being written, or NULL */
    bool probed;            /* the open file's first bytes have been checked */
    uint64_t end;           /* the end of the open file's data so far */
    uint64_t allowed;       /* for cli_file_write */
    uint64_t data_bytes[UNPACK_FILES_MAX]; /* the disk space that each file needs when stored */
    struct disk_ovf ovf;
    struct disk_records from, from_ovf;
};

static bool end_helper(struct disk_work *work, struct disk_helper *helper, bool good)
{
    int code = disk_helper_end(helper, !good);
    return good && (code == 0 || DISK_FAIL(work, "%s", helper->said));
}

static bool read_ovf(struct unpacking *u, const struct disk_file *file)
{
    struct disk_records *from = &u->from_ovf;
    if (u->ovf.file != NULL)
        return DISK_FAIL(u->work, "it holds several machines (%s, %s); unpack it, and add a disk",
                         u->ovf.file->name, file->name);
    if (!disk_records_start(u->work, from, "ovf", file))
        return false;
    bool good = true;
    u->ovf.file = file;
    u->work->ovf = (struct ovf_vm){.found = true};
    while (good && disk_records_next(from)) {
        const struct unpack_record *record = &from->record;
        if (record->type == UNPACK_OVF_DISK)
            good = disk_ovf_add(u->work, &u->ovf, from->payload, record->offset);
        else if (record->type == UNPACK_OVF_CAPACITY && u->ovf.count > 0)
            u->ovf.capacities[u->ovf.count - 1] = ppn_min(record->offset, INT64_MAX);
        else
            ovf_vm_add_record(&u->work->ovf, record->type, record->offset, from->payload);
    }
    return end_helper(u->work, &from->helper, good) && disk_ovf_is_unambiguous(u->work, &u->ovf);
}

static void begin_file(struct unpacking *u)
{
    const char *path = u->from.payload;
    u->open = &u->files->at[u->files->count++];
    *u->open = (struct disk_file){.fd = -1};
    u->probed = false;
    u->end = 0;
    (void)snprintf(u->open->name, sizeof(u->open->name), "%.*s", UNPACK_NAME_MAX,
                   path + (strncmp(path, "./", 2) == 0 ? 2 : 0));
}

/* The record that follows a file's name shows where the file is kept. */
static bool open_file(struct unpacking *u)
{
    struct disk_file *file = u->open;
    if (u->from.record.type == UNPACK_IN_PLACE) {
        file->start = u->files->packed.start + u->from.record.offset;
        file->fd = fcntl(u->files->packed.fd, F_DUPFD_CLOEXEC, 0);
    } else if (u->store == STORE_ALL || u->store == u->files->count - 1) {
        file->fd = disk_temporary(u->work);
        return file->fd >= 0;
    } else {
        file->sampled = true;
        file->fd = memfd_create("sample", MFD_CLOEXEC);
    }
    return file->fd >= 0 || DISK_FAIL(u->work, "cannot open its files: %s", strerror(errno));
}

static bool cannot_write(struct disk_work *work, int error)
{
    disk_report_unwritable(work, error);
    return false;
}

/* Refuses a compressed file early if it is not a disk. This does not apply in an archive, where a
 * disk may still follow. */
static bool probe_early(struct unpacking *u)
{
    struct disk_probe probe;
    struct ppn_failure failure;
    u->probed = true;
    if (!disk_probe(u->work, &(struct disk_file){.fd = u->open->fd, .size = DISK_HEAD_MAX}, &probe))
        return false;
    return disk_kind_check_head(probe.sample.head, &failure) == PPN_OK ||
           DISK_FAIL(u->work, "%s", failure.text);
}

/* Keeps the head of the file and its latest sector, which may turn out to be the last. */
static bool write_sample(struct unpacking *u, uint64_t offset, struct ppn_slice data)
{
    if (offset < u->end)
        return DISK_FAIL(u->work, "it is damaged: its data are out of order");
    u->end = offset + data.size;
    u->data_bytes[u->files->count - 1] += data.size;
    size_t skip = offset < DISK_HEAD_MAX || data.size < DISK_SECTOR ? 0 : data.size - DISK_SECTOR;
    size_t size = data.size - skip;
    if (pwrite(u->open->fd, data.data + skip, size, (off_t)(offset + skip)) != (ssize_t)size)
        return DISK_FAIL(u->work, "a file in memory cannot grow: %s", strerror(errno));
    if (u->end > DISK_HEAD_MAX + PAGE)
        (void)fallocate(u->open->fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, DISK_HEAD_MAX,
                        (off_t)(u->end - DISK_HEAD_MAX - PAGE));
    return true;
}

static bool write_data(struct unpacking *u)
{
    uint64_t offset = u->from.record.offset;
    struct ppn_slice data = ppn_slice(u->from.payload, u->from.record.size);
    int error = u->open->sampled ? 0 : cli_file_write(u->open->fd, offset, data, &u->allowed);
    if (error != 0)
        return cannot_write(u->work, error);
    if (u->open->sampled && !write_sample(u, offset, data))
        return false;
    return u->probed || u->open->name[0] != '\0' || data.size == 0 || offset < DISK_HEAD_MAX ||
           probe_early(u);
}

static bool end_file(struct unpacking *u)
{
    const struct disk_file *packed = &u->files->packed;
    struct disk_file *file = u->open;
    u->open = NULL;
    file->size = u->from.record.offset;
    if (file->start > 0 && file->start + file->size > packed->start + packed->size)
        return DISK_FAIL(u->work, DISK_CUT_OFF);
    int error = file->start == 0 ? scratch_resize(file->fd, file->size) : 0;
    if (error != 0)
        return cannot_write(u->work, error);
    return file->sampled || !disk_is_listed(file, ".ovf") || read_ovf(u, file);
}

static bool take_record(struct unpacking *u)
{
    const struct unpack_record *record = &u->from.record;
    bool first = u->open != NULL && u->open->fd < 0;
    if (record->offset > IMAGE_VIRTUAL_MAX)
        return DISK_FAIL(u->work, "it unpacks to more than the limit of 4 TiB");
    if (record->type == UNPACK_FILE && u->open == NULL && u->files->count < UNPACK_FILES_MAX) {
        begin_file(u);
        return true;
    }
    if (first && !open_file(u))
        return false;
    if (record->type == UNPACK_IN_PLACE && first && record->offset > 0)
        return true;
    if (record->type == UNPACK_DATA && u->open != NULL && u->open->start == 0)
        return write_data(u);
    if (record->type == UNPACK_END && u->open != NULL)
        return end_file(u);
    return DISK_FAIL(u->work, "ppn-unpack does not match this version of ppn; install PPN again");
}

/* Replaces the files of an earlier pass. */
static bool extract(struct unpacking *u, size_t store)
{
    struct disk_work *work = u->work;
    const struct disk_file *packed = &u->files->packed;
    while (u->files->count > 0)
        (void)close(u->files->at[--u->files->count].fd);
    u->store = store;
    u->ovf.file = NULL;
    u->ovf.count = 0;
    if (!disk_records_start(work, &u->from, disk_kind_word(u->files->packing), packed))
        return false;
    bool good = true;
    while (good && disk_records_next(&u->from)) {
        /* The helper shares this descriptor's file offset, which thus shows its progress. */
        cli_progress_bytes(&work->progress,
                           (uint64_t)lseek(packed->fd, 0, SEEK_CUR) - packed->start, packed->size,
                           store == STORE_NONE ? "Measuring" : "Unpacking");
        good = take_record(u);
    }
    return end_helper(work, &u->from.helper, good) &&
           (u->open == NULL || DISK_FAIL(work, DISK_CUT_OFF));
}

/* An OVF or a VMDK descriptor refers to other files, so the disk cannot be chosen from samples
 * alone. */
static bool store_if_linked(struct unpacking *u)
{
    struct disk_probe probe;
    bool linked = false, sampled = false;
    uint64_t bytes = 0;
    for (size_t i = 0; i < u->files->count; i++) {
        const struct disk_file *file = &u->files->at[i];
        if (!disk_probe(u->work, file, &probe))
            return false;
        linked = linked || probe.kind == DISK_VMDK_DESCRIPTOR || disk_is_listed(file, ".ovf");
        sampled = sampled || file->sampled;
        bytes += u->data_bytes[i];
    }
    return !linked || !sampled || (disk_announce_space(u->work, bytes) && extract(u, STORE_ALL));
}

/* Stores the disk unless it is raw, because qemu-img needs random access to the other formats. A
 * file that will be refused is not stored either. */
static bool store_unless_raw(struct unpacking *u)
{
    size_t chosen = u->files->chosen;
    struct disk_probe probe;
    if (!disk_probe(u->work, &u->files->at[chosen], &probe))
        return false;
    if (probe.kind == DISK_RAW || probe.kind == DISK_ISO ||
        disk_kind_check(&probe.sample, &(struct ppn_failure){0}) != PPN_OK)
        return true;
    return disk_announce_space(u->work, u->data_bytes[chosen]) && extract(u, chosen) &&
           (chosen < u->files->count || DISK_FAIL(u->work, DISK_CUT_OFF));
}

static bool extract_files(struct unpacking *u)
{
    return u->work->streams ? extract(u, STORE_NONE) && store_if_linked(u) : extract(u, STORE_ALL);
}

static bool exists_beside(const char *path, const char *name)
{
    char other[PATH_MAX + UNPACK_NAME_MAX + 1];

    (void)snprintf(other, sizeof(other), "%.*s%s", (int)(basename(path) - path), path, name);
    return access(other, F_OK) == 0;
}

/* Only some exporters percent-encode the names in an OVF. */
static bool add_beside(struct unpacking *u, const char *name)
{
    struct disk_file *file = &u->files->at[u->files->count++];
    char *decoded =
        exists_beside(u->work->path, name) ? NULL : curl_easy_unescape(NULL, name, 0, NULL);

    file->fd = -1;
    bool opened = disk_open_beside(u->work, decoded != NULL ? decoded : name, file);
    curl_free(decoded);
    return opened;
}

/* Some exporters overstate a file's size. The size therefore counts only for a raw disk, which has
 * no end marker that would reveal an incomplete copy. */
static bool add_disk_beside(struct unpacking *u, size_t index)
{
    struct disk_probe probe;
    if (!add_beside(u, u->ovf.disks[index]))
        return false;

    const struct disk_file *file = &u->files->at[u->files->count - 1];
    if (!disk_probe(u->work, file, &probe))
        return false;

    return probe.kind != DISK_RAW || file->size >= u->ovf.bytes[index] ||
           (file->size != 0 && file->size == u->ovf.capacities[index]) ||
           DISK_FAIL(u->work,
                     "%s is shorter than its OVF says; copy it again. If you know that it is "
                     "complete, pack the files with tar, and import that",
                     u->ovf.disks[index]);
}

/* Opens an OVF, its disks and its checksums as if they were the files of an OVA. */
static bool gather_files(struct unpacking *u)
{
    struct disk_file *ovf = &u->files->at[u->files->count++];
    char checksums[UNPACK_NAME_MAX + 1];

    u->files->loose = true;
    *ovf = u->files->packed;
    u->files->packed.fd = -1;
    (void)ppn_text_copy(ovf->name, sizeof(ovf->name), basename(u->work->path));
    if (!read_ovf(u, ovf))
        return false;
    if (u->ovf.count == 0)
        return DISK_FAIL(u->work, "it does not list a disk; export the VM again with its disks");

    for (size_t i = 0; i < u->ovf.count; i++)
        if (!add_disk_beside(u, i))
            return false;

    (void)snprintf(checksums, sizeof(checksums), "%.*s.mf",
                   (int)(strlen(ovf->name) - strlen(".ovf")), ovf->name);
    return !exists_beside(u->work->path, checksums) || add_beside(u, checksums);
}

static bool find_disk(struct unpacking *u)
{
    struct disk_files *files = u->files;
    const struct disk_file *disk = files->count == 1 && files->at[0].name[0] == '\0'
                                       ? &files->at[0]
                                       : disk_choose(u->work, files, &u->ovf);
    if (disk == NULL)
        return false;
    files->chosen = (size_t)(disk - files->at);
    return !disk->sampled || store_unless_raw(u);
}

static bool open_layer(struct disk_work *work, enum disk_kind packing,
                       bool (*list_files)(struct unpacking *))
{
    struct unpacking *u = calloc(1, sizeof(*u));
    struct disk_files *files = u != NULL ? calloc(1, sizeof(*files)) : NULL;
    if (files == NULL) {
        free(u);
        return DISK_FAIL(work, "out of memory");
    }
    u->work = work;
    u->files = files;
    files->packing = packing;
    files->packed = work->file;
    files->packed.fd = fcntl(work->file.fd, F_DUPFD_CLOEXEC, 0);
    bool found = files->packed.fd >= 0 ? list_files(u) && find_disk(u)
                                       : DISK_FAIL(work, "cannot read it: %s", strerror(errno));
    free(u);
    if (!found) {
        disk_files_free(files);
        return false;
    }
    work->file = files->at[files->chosen];
    if (work->file.name[0] == '\0')
        memcpy(work->file.name, files->packed.name, sizeof(work->file.name));
    work->path = NULL;
    disk_files_free(work->archive);
    work->archive = files;
    /* Only a stream reads the archive again. Otherwise it is released, because a temporary archive
     * would keep using disk space. */
    if (!work->file.sampled) {
        (void)close(files->packed.fd);
        files->packed.fd = -1;
    }
    return true;
}

bool disk_unpack(struct disk_work *work, enum disk_kind packing)
{
    return open_layer(work, packing, extract_files);
}

bool disk_open_ovf(struct disk_work *work)
{
    return open_layer(work, DISK_FOREIGN, gather_files);
}

/* ppn-unpack lists the members of a tar up to the one that is cut off. */
static bool find_descriptor(struct unpacking *u, struct disk_file *file)
{
    struct disk_records *from = &u->from;
    bool found = false;

    from->helper =
        (struct disk_helper){.argv = (const char *const[]){"ppn-unpack", "members", NULL},
                             .input = file->fd,
                             .input_bytes = file->size};
    if (!disk_helper_start(u->work, &from->helper))
        return false;

    while (!found && disk_records_next(from)) {
        if (from->record.type == UNPACK_FILE) {
            (void)ppn_text_copy(file->name, sizeof(file->name), from->payload);
            file->start = from->record.offset;
        } else {
            file->size = from->record.offset;
            found = disk_is_listed(file, ".ovf");
        }
    }
    (void)disk_helper_end(&from->helper, true);
    return found;
}

enum ppn_error disk_preview_ovf(struct disk_work *work, struct disk_ovf *ovf)
{
    struct unpacking *u = calloc(1, sizeof(*u));
    struct disk_file file = work->file;
    enum ppn_error error = PPN_OK;
    if (u == NULL) {
        disk_report(work, "out of memory");
        return PPN_ERROR_NO_MEMORY;
    }

    u->work = work;
    if (!find_descriptor(u, &file)) {
        disk_report(work, "it does not begin with an uncompressed OVF descriptor");
        error = PPN_ERROR_UNSUPPORTED;
    } else if (!read_ovf(u, &file)) {
        error = PPN_ERROR_INVALID;
    } else if (u->ovf.count == 0) {
        disk_report(work, "its OVF descriptor does not list a disk");
        error = PPN_ERROR_UNSUPPORTED;
    }

    *ovf = u->ovf;
    ovf->file = NULL;
    free(u);
    return error;
}
