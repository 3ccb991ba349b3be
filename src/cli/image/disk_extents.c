// SPDX-License-Identifier: ISC
#include "cli/image/disk_extents.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include "lib/input/text.h"

static int open_beside(const struct disk_work *work, const char *name, struct disk_file *found)
{
    if (work->path != NULL) {
        char path[PATH_MAX + DISK_FILE_NAME_MAX + 1];
        const char *slash = strrchr(work->path, '/');
        (void)snprintf(path, sizeof(path), "%.*s%s",
                       slash != NULL ? (int)(slash + 1 - work->path) : 0, work->path, name);
        return open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
    }
    const struct disk_file *file =
        work->archive != NULL ? disk_files_find(work->archive, work->file.name, name) : NULL;
    errno = ENOENT;
    if (file == NULL)
        return -1;
    *found = *file;
    return fcntl(file->fd, F_DUPFD_CLOEXEC, 0);
}

/* An untrusted descriptor in /tmp or ~/Downloads must not read a private disk that is stored next
 * to it. VMware, VirtualBox and qemu-img name the extents of NAME.vmdk "NAME-...". */
static bool belongs(struct disk_work *work, const char *what, const char *name,
                    const struct stat *extent)
{
    struct stat descriptor;
    if (work->path == NULL)
        return true;
    const char *slash = strrchr(work->path, '/'), *own = slash != NULL ? slash + 1 : work->path;
    const char *dot = strrchr(own, '.'), *fault = NULL;
    size_t stem = dot != NULL ? (size_t)(dot - own) : strlen(own);
    if (fstat(work->file.fd, &descriptor) != 0 || descriptor.st_uid != extent->st_uid)
        fault = "has another owner";
    else if (strncmp(name, own, stem) != 0 ||
             (name[stem] != '-' && strcmp(name + stem, ".mf") != 0))
        fault = "is not named after it";
    return fault == NULL ||
           DISK_FAIL(work,
                     "its %s %s %s, and may be a private disk. If you know that the files "
                     "belong together, pack them with tar and add that",
                     what, name, fault);
}

bool disk_open_beside(struct disk_work *work, const char *name, struct disk_file *file)
{
    struct stat about;
    if (strchr(name, '/') != NULL || strlen(name) > DISK_FILE_NAME_MAX)
        return DISK_FAIL(work, "it names \"%s\", but its disks must be in its own folder", name);

    file->fd = open_beside(work, name, file);
    if (file->fd < 0)
        return DISK_FAIL(work, "cannot read %s: %s; put all files of the export in one folder",
                         name, errno == ELOOP ? "it is a link" : strerror(errno));
    if (fstat(file->fd, &about) != 0 || !S_ISREG(about.st_mode))
        return DISK_FAIL(work, "%s is not a regular file", name);

    file->size = (uint64_t)about.st_size;
    (void)ppn_text_copy(file->name, sizeof(file->name), name);
    return belongs(work, "file", name, &about);
}

static bool check_extent(struct disk_work *work, const struct disk_extent *extent,
                         const struct disk_file *file)
{
    struct disk_probe probe;
    if (!disk_probe(work, file, &probe))
        return false;
    if (file->size < (extent->sparse ? 1 : extent->offset + extent->sectors) * DISK_SECTOR)
        return DISK_FAIL(work, "its extent %s is cut off; download or copy it again", extent->name);
    if (extent->sparse && ((probe.kind != DISK_VMDK_PART && probe.kind != DISK_VMDK) ||
                           disk_vmdk_sectors(&probe.sample) != extent->sectors))
        return DISK_FAIL(work,
                         "%s does not match its entry in the descriptor; copy all its files again",
                         extent->name);
    return true;
}

static bool add_extent(struct disk_work *work, const struct disk_extent *extent,
                       struct disk_parts *parts)
{
    struct stat about;
    struct disk_file file = {0};
    struct ppn_slice name = input_string(extent->name);
    file.fd = open_beside(work, extent->name, &file);
    if (file.fd < 0 && errno == ENOENT && input_utf8_size(name) < name.size)
        return DISK_FAIL(
            work,
            "cannot find its extent %s, whose name is not UTF-8; name the descriptor's "
            "code page in a line such as encoding=\"windows-1252\", or save it as UTF-8",
            extent->name);
    if (file.fd < 0)
        return DISK_FAIL(work,
                         "cannot read its extent %s: %s; this VMDK only describes a disk, and its "
                         "extents must be beside it, in the same folder or archive",
                         extent->name, errno == ELOOP ? "it is a link" : strerror(errno));
    parts->fds[parts->fd_count++] = file.fd;
    if (fstat(file.fd, &about) != 0 || !S_ISREG(about.st_mode))
        return DISK_FAIL(work, "its extent %s is not a regular file, and is refused", extent->name);
    if (!belongs(work, "extent", extent->name, &about))
        return false;
    if (work->path != NULL)
        file.size = (uint64_t)about.st_size;
    uint64_t start = parts->count > 0 ? parts->at[parts->count - 1].end : 0;
    parts->at[parts->count].file_start = file.start;
    parts->at[parts->count].file_bytes = file.size;
    parts->at[parts->count++].end = start + extent->sectors * DISK_SECTOR;
    char offset[32] = "";
    if (!extent->sparse)
        (void)snprintf(offset, sizeof(offset), " %" PRIu64, extent->offset);
    return check_extent(work, extent, &file) &&
           (dprintf(parts->top, "RW %" PRIu64 " %s \"" UNPACK_FD_PREFIX "%d\"%s\n", extent->sectors,
                    extent->sparse ? "SPARSE" : "FLAT", file.fd, offset) > 0 ||
            DISK_FAIL(work, "out of memory"));
}

static bool begin_descriptor(struct disk_work *work, struct disk_parts *parts)
{
    parts->top = memfd_create("vmdk", MFD_CLOEXEC);
    if (parts->top >= 0)
        parts->fds[parts->fd_count++] = parts->top;
    return (parts->top >= 0 &&
            dprintf(parts->top, "# Disk DescriptorFile\nversion=1\nCID=fffffffe\n"
                                "parentCID=ffffffff\ncreateType=\"twoGbMaxExtentSparse\"\n") > 0) ||
           DISK_FAIL(work, "cannot create a file in memory: %s", strerror(errno));
}

bool disk_open_extents(struct disk_work *work, struct disk_parts *parts)
{
    struct ppn_slice text;
    struct ppn_failure failure = {.text = "out of memory"};
    if (!disk_read_descriptor(work, &work->file, &text))
        return false;
    struct disk_extents *extents = malloc(sizeof(*extents));
    bool good = extents != NULL && disk_vmdk_extents(text, extents, &failure) == PPN_OK
                    ? begin_descriptor(work, parts)
                    : DISK_FAIL(work, "%s", failure.text);
    for (size_t i = 0; good && i < extents->count; i++)
        good = add_extent(work, &extents->at[i], parts);
    free(extents);
    free((void *)text.data);
    return good;
}
