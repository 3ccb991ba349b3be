// SPDX-License-Identifier: ISC
#include "cli/image/disk_work.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "cli/image/big_file.h"
#include "lib/base/number.h"
#include "lib/input/text.h"
#include "lib/model/disk.h"
#include "lib/os/os_file.h"
#include "lib/os/os_space.h"
#include "lib/unpack/scratch_file.h"

void disk_report(struct disk_work *work, const char *format, ...)
{
    char *text = work->said;
    const char *entry = work->file.name;
    size_t size = (size_t)snprintf(text, sizeof(work->said), "%.1024s: %s%s", work->source, entry,
                                   entry[0] != '\0' ? ": " : "");
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text + size, sizeof(work->said) - size, format, arguments);
    va_end(arguments);
    cli_clean(text);
    cli_progress_clear(&work->progress);
    (void)fprintf(stderr, "ppn %s: %s\n", work->progress.cli->command->name, text);
}

static bool imports(const struct disk_work *work)
{
    return strcmp(work->progress.cli->command->name, "import") == 0;
}

const char *disk_choice_option(const struct disk_work *work)
{
    return imports(work) ? "--entry" : "--disk";
}

static bool read_at(struct disk_work *work, const struct disk_file *file, void *bytes, size_t size,
                    uint64_t offset)
{
    for (size_t done = 0; done < size;) {
        ssize_t got =
            scratch_pread(file->fd, (char *)bytes + done, size - done, file->start + offset + done);
        if (got <= 0)
            return DISK_FAIL(work, "cannot read it: %s",
                             got < 0 ? strerror(errno) : "it shrank while it was being read");
        done += (size_t)got;
    }
    return true;
}

bool disk_probe(struct disk_work *work, const struct disk_file *file, struct disk_probe *probe)
{
    size_t head = ppn_min(file->size, DISK_HEAD_MAX), tail = ppn_min(file->size, DISK_SECTOR);
    if (!read_at(work, file, probe->head, head, 0) ||
        !read_at(work, file, probe->tail, tail, file->size - tail))
        return false;
    probe->sample = (struct disk_sample){ppn_slice(probe->head, head), ppn_slice(probe->tail, tail),
                                         file->size};
    probe->kind = disk_kind_of(&probe->sample);
    return true;
}

bool disk_read_text(struct disk_work *work, const struct disk_file *file, struct ppn_slice *text)
{
    if (file->size > DISK_TEXT_MAX)
        return DISK_FAIL(work, "its descriptor or manifest is over the limit of %d MiB",
                         DISK_TEXT_MAX >> 20);
    void *bytes = malloc((size_t)file->size + 1);
    if (bytes == NULL)
        return DISK_FAIL(work, "out of memory");
    if (!read_at(work, file, bytes, (size_t)file->size, 0)) {
        free(bytes);
        return false;
    }
    *text = ppn_slice(bytes, (size_t)file->size);
    return true;
}

static bool is_utf8(struct ppn_slice text)
{
    return input_utf8_size(text) == text.size;
}

/* A byte order mark counts for more than the encoding that the descriptor names, because an editor
 * does not update that line. If the descriptor's own file name is not UTF-8, the names of its
 * extents were not converted either, and so must match byte for byte. */
static bool decode_descriptor(struct disk_work *work, struct ppn_slice stored,
                              struct ppn_writer *out)
{
    struct ppn_failure why;
    char encoding[16];
    unsigned page = disk_vmdk_code_page(stored);
    bool has_mark = input_is_utf16(stored) || input_skip_mark(stored).size < stored.size;
    bool copied_as_is = work->path != NULL && !is_utf8(input_string(work->path));
    if (page == 0 || has_mark || copied_as_is)
        return input_text(stored, out, &why) == PPN_OK ||
               DISK_FAIL(work, "its descriptor %s", why.text);

    (void)snprintf(encoding, sizeof(encoding), "CP%u", page);
    return input_decode(encoding, stored, out, &why) == PPN_OK ||
           DISK_FAIL(work, "its descriptor %s, with the line encoding=\"UTF-8\"", why.text);
}

bool disk_read_descriptor(struct disk_work *work, const struct disk_file *file,
                          struct ppn_slice *text)
{
    enum { GROWTH = 3 }; /* one byte of any code page needs at most this many bytes in UTF-8 */
    struct ppn_slice stored;
    if (!disk_read_text(work, file, &stored))
        return false;
    size_t capacity = GROWTH * stored.size + 1;
    struct ppn_writer out = ppn_writer(malloc(capacity), capacity);
    bool good =
        out.data != NULL ? decode_descriptor(work, stored, &out) : DISK_FAIL(work, "out of memory");
    free((void *)stored.data);
    if (good)
        *text = ppn_written(&out);
    else
        free(out.data);
    return good;
}

bool disk_digest(struct disk_work *work, const struct disk_file *file, size_t digits,
                 char hex[static DISK_DIGEST_HEX_MAX + 1])
{
    int error = cli_file_digest(file->fd, file->start, file->size, digits, &work->progress, hex);
    return error == 0 || DISK_FAIL(work, "cannot compute its checksum: %s", strerror(error));
}

static void choose_folder(struct disk_work *work)
{
    const char *preferred = getenv("TMPDIR"), *best = "/var/tmp";
    const char *const usual[] = {best, getenv("HOME"), "/tmp"};
    uint64_t most = 0;
    for (size_t i = 0; i < sizeof(usual) / sizeof(usual[0]); i++) {
        struct statfs about;
        if (usual[i] == NULL || access(usual[i], W_OK) != 0 || statfs(usual[i], &about) != 0 ||
            about.f_type == TMPFS_MAGIC) /* tmpfs would take memory from the VMs */
            continue;
        uint64_t spare = ppn_disk_allowance(PPN_WORK_UPLOAD, os_space_at(usual[i]));
        if (spare / 2 > most) { /* a later folder must have twice the free space */
            most = spare;
            best = usual[i];
        }
    }
    (void)snprintf(work->folder, sizeof(work->folder), "%s",
                   preferred != NULL && preferred[0] != '\0' ? preferred : best);
}

int disk_temporary(struct disk_work *work)
{
    if (work->folder[0] == '\0')
        choose_folder(work);
    int fd = open(work->folder, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    if (fd < 0 && errno == EOPNOTSUPP) { /* NFS and FAT have no unnamed files */
        char path[PATH_MAX + 16];
        (void)snprintf(path, sizeof(path), "%s/.ppn-XXXXXX", work->folder);
        fd = mkostemp(path, O_CLOEXEC);
        if (fd >= 0)
            (void)unlink(path);
    }
    int error = fd < 0 ? errno : imports(work) ? scratch_encrypt(fd) : 0;
    if (error != 0) {
        disk_report_unwritable(work, error);
        os_close(&fd);
    }
    return fd;
}

bool disk_announce_space(struct disk_work *work, uint64_t bytes)
{
    char needed[CLI_TEXT_MAX], left[CLI_TEXT_MAX];
    int fd = disk_temporary(work);
    if (fd < 0)
        return false;
    uint64_t capacity = cli_file_free_space(fd);
    (void)close(fd);
    cli_size_text(bytes, needed);
    cli_size_text(capacity, left);
    work->full = capacity < bytes;
    work->curable |= work->full;
    disk_report(work,
                "it must be unpacked first, which needs %s in %s, where %s is available. The "
                "unpacked file uses disk space in addition to the VM's disk "
                "until the import ends. %s: TMPDIR=FOLDER ppn import ...",
                needed, work->folder, left,
                work->full ? "Free some space there, or choose a folder on another disk"
                           : "To put it on another disk");
    return !work->full;
}

void disk_report_unwritable(struct disk_work *work, int error)
{
    work->curable = true;
    work->full = error == ENOSPC || error == EDQUOT;
    if (work->full)
        disk_report(work,
                    "%s does not have enough free space to unpack and convert it, because PPN "
                    "reserves some for running VMs; free some space there, or choose another "
                    "folder: TMPDIR=FOLDER ppn %s ...",
                    work->folder, imports(work) ? "import" : "image add");
    else
        disk_report(work, "cannot write a temporary file in %s: %s; set TMPDIR to another folder",
                    work->folder, strerror(error));
}

static const char *after_non_ascii(const char *name)
{
    while ((uint8_t)*name > INT8_MAX)
        name++;
    return name;
}

static bool agree_in_ascii(const char *a, const char *b)
{
    while (*a != '\0' && *b != '\0') {
        if (after_non_ascii(a) != a && after_non_ascii(b) != b) {
            a = after_non_ascii(a);
            b = after_non_ascii(b);
        } else if (*a++ != *b++) {
            return false;
        }
    }
    return *a == *b;
}

const struct disk_file *disk_files_find(const struct disk_files *files, const char *beside,
                                        const char *name)
{
    const char *slash = strrchr(beside, '/');
    const struct disk_file *similar = NULL;
    size_t folder = slash != NULL ? (size_t)(slash + 1 - beside) : 0, similar_count = 0;
    for (size_t i = 0; i < files->count; i++) {
        const char *path = files->at[i].name;
        if (strncmp(path, beside, folder) != 0)
            continue;
        if (strcmp(path + folder, name) == 0)
            return &files->at[i];
        if (!is_utf8(input_string(path + folder)) && agree_in_ascii(path + folder, name)) {
            similar = &files->at[i];
            similar_count++;
        }
    }
    return similar_count == 1 ? similar : NULL;
}

void disk_files_free(struct disk_files *files)
{
    if (files != NULL && files->sharers > 0) {
        files->sharers--;
        return;
    }

    for (size_t i = 0; files != NULL && i < files->count; i++)
        (void)close(files->at[i].fd);
    if (files != NULL)
        (void)close(files->packed.fd);
    free(files);
}
