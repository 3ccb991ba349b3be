// SPDX-License-Identifier: ISC
#include "cli/image/disk_unpack.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "cli/image/big_file.h"
#include "cli/image/disk_choose.h"
#include "cli/image/disk_helper.h"
#include "image/image_format.h"

struct unpacking {
    struct disk_work *work;
    struct disk_files *files;
    struct disk_file *open; /* the file that is being written, or NULL */
    bool looked;            /* its first bytes have been checked */
    uint64_t allowed;       /* for cli_file_write */
    struct disk_ovf ovf;
    struct unpack_record record;
    char payload[UNPACK_DATA_MAX + 1];
};

/* False at the end of the output, and for a record that breaks the protocol. */
static bool next_record(struct unpacking *u, FILE *from)
{
    if (fread(&u->record, sizeof(u->record), 1, from) != 1 || u->record.size > UNPACK_DATA_MAX ||
        fread(u->payload, 1, u->record.size, from) != u->record.size)
        return false;
    u->payload[u->record.size] = '\0';
    return true;
}

static bool end_helper(struct disk_work *work, struct disk_helper *helper, bool good)
{
    int code = disk_helper_end(helper, !good);
    return good && (code == 0 || DISK_FAIL(work, "%s", helper->said));
}

static bool read_ovf(struct unpacking *u, const struct disk_file *file)
{
    struct disk_helper helper = {.argv = (const char *const[]){"ppn-unpack", "ovf", NULL},
                                 .input = file->fd};
    if (u->ovf.file != NULL)
        return DISK_FAIL(u->work, "it holds several machines (%s, %s); unpack it, and add a disk",
                         u->ovf.file->name, file->name);
    if (!disk_helper_start(u->work, &helper))
        return false;
    bool good = true;
    u->ovf.file = file;
    while (good && next_record(u, helper.out)) {
        if (u->record.type == UNPACK_OVF_UEFI)
            u->work->uefi = true;
        else if (u->record.type == UNPACK_OVF_WINDOWS)
            u->work->windows = true;
        else
            good = disk_ovf_add(u->work, &u->ovf, u->payload);
    }
    return end_helper(u->work, &helper, good) && disk_ovf_is_unambiguous(u->work, &u->ovf);
}

static bool begin_file(struct unpacking *u)
{
    int fd = disk_temporary(u->work);
    if (fd < 0)
        return false;
    u->open = &u->files->at[u->files->count++];
    u->open->fd = fd;
    u->looked = false;
    (void)snprintf(u->open->name, sizeof(u->open->name), "%.*s", UNPACK_NAME_MAX,
                   u->payload + (strncmp(u->payload, "./", 2) == 0 ? 2 : 0));
    return true;
}

static bool cannot_write(struct disk_work *work, int error)
{
    disk_say_unwritable(work, error);
    return false;
}

/* Refuses a compressed non-disk early. Not so in an archive, where a disk may still follow. */
static bool look_early(struct unpacking *u)
{
    struct disk_look look;
    struct ppn_failure failure;
    u->looked = true;
    if (!disk_look(u->work, &(struct disk_file){.fd = u->open->fd, .size = DISK_HEAD_MAX}, &look))
        return false;
    return disk_kind_check_head(look.sample.head, &failure) == PPN_OK ||
           DISK_FAIL(u->work, "%s", failure.text);
}

static bool write_data(struct unpacking *u)
{
    uint64_t offset = u->record.offset;
    int error =
        cli_file_write(u->open->fd, offset, ppn_slice(u->payload, u->record.size), &u->allowed);
    if (error != 0)
        return cannot_write(u->work, error);
    return u->looked || u->open->name[0] != '\0' || u->record.size == 0 || offset < DISK_HEAD_MAX ||
           look_early(u);
}

static bool end_file(struct unpacking *u)
{
    struct disk_file *file = u->open;
    u->open = NULL;
    file->size = u->record.offset;
    if (ftruncate(file->fd, (off_t)file->size) != 0)
        return cannot_write(u->work, errno);
    return !disk_is_listed(file, ".ovf") || read_ovf(u, file);
}

static bool take_record(struct unpacking *u)
{
    if (u->record.offset > IMAGE_VIRTUAL_MAX)
        return DISK_FAIL(u->work, "it unpacks to more than the limit of 4 TiB");
    if (u->record.type == UNPACK_FILE && u->open == NULL && u->files->count < UNPACK_FILES_MAX)
        return begin_file(u);
    if (u->record.type == UNPACK_DATA && u->open != NULL)
        return write_data(u);
    if (u->record.type == UNPACK_END && u->open != NULL)
        return end_file(u);
    return DISK_FAIL(u->work, "ppn-unpack does not fit this ppn; install PPN again");
}

static bool extract(struct unpacking *u, enum disk_kind packing)
{
    struct disk_work *work = u->work;
    struct disk_helper helper = {
        .argv = (const char *const[]){"ppn-unpack", disk_kind_word(packing), NULL},
        .input = work->file.fd,
        .input_bytes = work->file.size};
    if (!disk_helper_start(work, &helper))
        return false;
    bool good = true;
    while (good && next_record(u, helper.out)) {
        /* The helper shares this descriptor's file offset, which thus shows its progress. */
        cli_progress_bytes(&work->progress, (uint64_t)lseek(work->file.fd, 0, SEEK_CUR),
                           work->file.size, "Unpacking");
        good = take_record(u);
    }
    return end_helper(work, &helper, good) && (u->open == NULL || DISK_FAIL(work, DISK_CUT_OFF));
}

bool disk_unpack(struct disk_work *work, enum disk_kind packing)
{
    struct unpacking *u = calloc(1, sizeof(*u));
    struct disk_files *files = calloc(1, sizeof(*files));
    const struct disk_file *disk = NULL;
    if (u == NULL || files == NULL) {
        disk_say(work, "out of memory");
    } else {
        u->work = work;
        u->files = files;
        if (extract(u, packing))
            disk = files->count == 1 && files->at[0].name[0] == '\0'
                       ? &files->at[0]
                       : disk_choose(work, files, &u->ovf);
    }
    free(u);
    if (disk == NULL) {
        disk_files_free(files);
        return false;
    }
    if (disk->name[0] != '\0')
        memcpy(work->file.name, disk->name, sizeof(disk->name));
    work->file.fd = disk->fd;
    work->file.size = disk->size;
    work->path = NULL;
    disk_files_free(work->archive);
    work->archive = files;
    return true;
}
