// SPDX-License-Identifier: ISC
#include "cli/image/disk_convert.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/image/big_file.h"
#include "lib/image/image_format.h"

enum {
    LINE_MAX_BYTES = 512,
    CLUSTER = 64 * 1024,
    CHECK_FOUND_LEAKS = 3 /* an exit code of "qemu-img check"; leaks are harmless */
};

static bool start(struct disk_source *c, const char *const *argv, uint64_t output_bytes)
{
    c->helper = (struct disk_helper){.argv = argv,
                                     .input = -1,
                                     .fds = c->parts.fds,
                                     .fd_count = c->parts.fd_count,
                                     .output_bytes = output_bytes};
    for (size_t i = 0; i < c->parts.count; i++)
        c->helper.input_bytes += c->parts.at[i].file_bytes;
    return disk_helper_start(c->work, &c->helper);
}

/* Reads a line, and truncates it if it is too long. qemu-img ends its progress lines with a
 * carriage return. */
static bool next_line(struct disk_source *c, char line[static LINE_MAX_BYTES + 1])
{
    size_t size = 0;
    int byte;
    while ((byte = getc(c->helper.out)) != EOF && byte != '\n' && byte != '\r') {
        if (size < LINE_MAX_BYTES)
            line[size++] = (char)byte;
    }
    line[size] = '\0';
    return byte != EOF || size > 0;
}

/* Strips the file name from a message of qemu-img, because it is only the path of a file
 * descriptor. */
static const char *error_line(const char *said)
{
    const char *after;
    while ((after = strstr(said, "': ")) != NULL)
        said = after + 3;
    return said;
}

static bool explain(struct disk_source *c)
{
    const char *said = c->helper.said;
    if (strstr(said, "No space left") != NULL || strstr(said, "quota exceeded") != NULL ||
        (strstr(said, "File too large") != NULL && c->helper.output_bytes > 0))
        disk_report_unwritable(c->work, ENOSPC);
    else if (strcasestr(said, "truncated") != NULL || strstr(said, "Invalid footer") != NULL)
        disk_report(c->work, DISK_CUT_OFF);
    else if (c->kind == DISK_VHDX && strstr(said, "log that needs to be replayed") != NULL)
        disk_report(c->work, "it was not closed cleanly; shut its VM down and copy it again, or "
                             "repair a duplicate of it: qemu-img check -r all DUPLICATE");
    else if (c->kind == DISK_VHDX && strstr(said, "not supported") != NULL)
        disk_report(c->work, "QEMU cannot read a VHDX that has a parent disk or 4 KiB sectors; "
                             "merge or export it in Hyper-V, and add the result");
    else if (strncmp(said, "qemu-img: ", 10) == 0 || strncmp(said, "ERROR", 5) == 0 ||
             said[0] == '\0')
        disk_report(c->work, "it is damaged or cut off; download or copy it again (%.160s)",
                    error_line(said));
    else
        disk_report(c->work, "%s", said);
    return false;
}

/* Parses a line of "qemu-img map". Returns NULL if the line has no range. */
static json_t *parse_range(const char *line)
{
    const char *object = strchr(line, '{');
    return object != NULL ? json_loads(object, JSON_DISABLE_EOF_CHECK, NULL) : NULL;
}

/* Whether a line of "qemu-img map" has data beyond the end of its file. */
static bool is_outside(const struct disk_parts *parts, char *line)
{
    json_t *range = parse_range(line);
    uint64_t start = (uint64_t)cli_number(range, "start", 0);
    uint64_t end =
        (uint64_t)cli_number(range, "offset", 0) + (uint64_t)cli_number(range, "length", 0);
    bool stored = cli_flag(range, "data") && json_object_get(range, "offset") != NULL;
    size_t part = 0;
    json_decref(range);
    while (part + 1 < parts->count && start >= parts->at[part].end)
        part++;
    return stored && end > parts->at[part].file_bytes;
}

/* qemu-img silently converts the missing end of a qcow2 or VMDK to zeros. "check" finds tables and
 * clusters that begin beyond the end, and "map" finds the cluster in which the file ends. */
static bool is_complete(struct disk_source *c)
{
    const char *const check[] = {"qemu-img", "check", "-q", "--image-opts", c->options, NULL};
    const char *const map[] = {"qemu-img",     "map",      "--output=json",
                               "--image-opts", c->options, NULL};
    char line[LINE_MAX_BYTES + 1];
    bool cut = false;
    if (!start(c, map, 0))
        return false;
    while (!cut && next_line(c, line))
        cut = is_outside(&c->parts, line);
    int code = disk_helper_end(&c->helper, cut);
    if (cut)
        return DISK_FAIL(c->work, DISK_CUT_OFF);
    if (code != 0)
        return explain(c);
    if (c->kind == DISK_VMDK_DESCRIPTOR) /* "check" reports each flat extent as an error */
        return true;
    if (!start(c, check, 0))
        return false;
    while (next_line(c, line))
        continue;
    code = disk_helper_end(&c->helper, false);
    return code == 0 || code == CHECK_FOUND_LEAKS || explain(c);
}

static bool convert(struct disk_source *c, struct disk_file *qcow2)
{
    char target[64], line[LINE_MAX_BYTES + 1];
    struct stat about;
    int fd = disk_temporary(c->work);
    if (fd < 0)
        return false;
    c->parts.fds[c->parts.fd_count++] = fd;
    (void)snprintf(target, sizeof(target), UNPACK_FD_PREFIX "%d", fd);
    /* Without -W, qemu-img writes in order, so the same disk gives the same bytes. */
    const char *const argv[] = {"qemu-img", "convert", "-p", "--image-opts",
                                "-O",       "qcow2",   "-o", "compat=1.1,cluster_size=65536",
                                c->options, target,    NULL};
    if (!start(c, argv, cli_file_free_space(fd) + 1))
        return false;
    bool full = false;
    while (!full && next_line(c, line)) {
        const char *open = strchr(line, '(');
        long percent = open != NULL ? strtol(open + 1, NULL, 10) : -1;
        if (percent >= 0 && percent <= 100)
            cli_progress_bytes(&c->work->progress, c->helper.input_bytes * (uint64_t)percent / 100,
                               c->helper.input_bytes, "Converting");
        full = cli_file_free_space(fd) == 0; /* other programs fill that disk too */
    }
    int code = disk_helper_end(&c->helper, full);
    if (full)
        disk_report_unwritable(c->work, ENOSPC);
    if (full || (code != 0 && !explain(c)))
        return false;
    if (fstat(fd, &about) != 0)
        return DISK_FAIL(c->work, "cannot read the converted disk: %s", strerror(errno));
    c->parts.fd_count--;
    *qcow2 = (struct disk_file){.fd = fd, .size = (uint64_t)about.st_size};
    return true;
}

static bool open_parts(struct disk_source *c)
{
    struct disk_parts *parts = &c->parts;
    if (c->kind == DISK_VMDK_DESCRIPTOR)
        return disk_open_extents(c->work, parts);
    parts->top = fcntl(c->work->file.fd, F_DUPFD_CLOEXEC, 0);
    if (parts->top < 0)
        return DISK_FAIL(c->work, "cannot read it: %s", strerror(errno));
    parts->fds[parts->fd_count++] = parts->top;
    parts->at[parts->count].file_start = c->work->file.start;
    parts->at[parts->count++].file_bytes = c->work->file.size;
    return true;
}

/* Writes the options that limit the block node `prefix` `name` to one file inside a tar. The size
 * is rounded up, because tar pads each file to a multiple of the sector size. */
static void write_range_options(FILE *text, const char *prefix, const char *name, uint64_t start,
                                uint64_t size)
{
    (void)fprintf(text, ",%s%s.driver=raw,%s%s.offset=%" PRIu64 ",%s%s.size=%" PRIu64, prefix, name,
                  prefix, name, start, prefix, name,
                  (size + DISK_SECTOR - 1) / DISK_SECTOR * DISK_SECTOR);
}

/* Returns qemu-img's options for the disk, which the caller frees. If `size` is given, they select
 * only that part of the disk. */
static char *name_disk(const struct disk_source *c, uint64_t offset, uint64_t size)
{
    const struct disk_parts *parts = &c->parts;
    const char *prefix = size > 0 ? "file." : "", *file = "file";
    char *options = NULL, extent[32];
    size_t length = 0;
    FILE *text = open_memstream(&options, &length);
    if (text == NULL) {
        disk_report(c->work, "out of memory");
        return NULL;
    }
    if (size > 0)
        (void)fprintf(text, "driver=raw,offset=%" PRIu64 ",size=%" PRIu64 ",", offset, size);
    (void)fprintf(text, "%sdriver=%s", prefix, disk_kind_word(c->kind));
    for (size_t i = 0; i < parts->count; i++) {
        bool top = c->kind != DISK_VMDK_DESCRIPTOR;
        if (parts->at[i].file_start == 0)
            continue;
        (void)snprintf(extent, sizeof(extent), "extents.%zu", i);
        write_range_options(text, prefix, top ? "file" : extent, parts->at[i].file_start,
                            parts->at[i].file_bytes);
        file = top ? "file.file" : file;
    }
    (void)fprintf(text, ",%s%s.driver=file,%s%s.locking=off,%s%s.filename=" UNPACK_FD_PREFIX "%d",
                  prefix, file, prefix, file, prefix, file, parts->top);
    /* By default QEMU sizes some VHDs by their geometry, which cuts off the last sectors. */
    if (c->kind == DISK_VHD)
        (void)fprintf(text, ",%sforce_size_calc=current_size", prefix);
    if (fclose(text) == 0)
        return options;
    free(options);
    disk_report(c->work, "out of memory");
    return NULL;
}

static bool open_complete(struct disk_source *c, struct disk_work *work, enum disk_kind kind)
{
    *c = (struct disk_source){.work = work, .kind = kind};
    if (!open_parts(c))
        return false;
    c->options = name_disk(c, 0, 0);
    return c->options != NULL &&
           (kind < DISK_QCOW2 || kind > DISK_VMDK_DESCRIPTOR || is_complete(c));
}

void disk_source_close(struct disk_source *source)
{
    for (size_t i = 0; i < source->parts.fd_count; i++)
        (void)close(source->parts.fds[i]);
    disk_stream_close(source->stream);
    free(source->options);
}

bool disk_convert(struct disk_work *work, enum disk_kind kind, struct disk_file *qcow2)
{
    struct disk_source c;
    bool good = open_complete(&c, work, kind) && convert(&c, qcow2);
    disk_source_close(&c);
    return good;
}

bool disk_source_open(struct disk_source *source, struct disk_work *work, enum disk_kind kind)
{
    if (!open_complete(source, work, kind))
        return false;
    const char *const info[] = {"qemu-img",     "info",          "--output=json",
                                "--image-opts", source->options, NULL};
    if (!start(source, info, 0))
        return false;
    json_t *about = json_loadf(source->helper.out, 0, NULL);
    source->size = (uint64_t)cli_number(about, "virtual-size", 0);
    json_decref(about);
    if (disk_helper_end(&source->helper, false) != 0)
        return explain(source);
    if (source->size == 0 || source->size > IMAGE_VIRTUAL_MAX || source->size % DISK_SECTOR != 0)
        return DISK_FAIL(work, "its disk is empty, or over the limit of 4 TiB");
    source->window = memfd_create("window", MFD_CLOEXEC);
    if (source->window < 0)
        return DISK_FAIL(work, "cannot create a file in memory: %s", strerror(errno));
    source->parts.fds[source->parts.fd_count++] = source->window;
    source->stream = work->file.sampled ? disk_stream_open(work) : NULL;
    return source->stream != NULL || !work->file.sampled;
}

bool disk_source_read(struct disk_source *source, uint64_t offset, uint64_t size)
{
    char target[64], line[LINE_MAX_BYTES + 1];
    if (ftruncate(source->window, 0) != 0 || ftruncate(source->window, (off_t)size) != 0)
        return DISK_FAIL(source->work, "a file in memory cannot grow: %s", strerror(errno));
    if (source->stream != NULL)
        return disk_stream_read(source->stream, offset, size, source->window);
    char *part = name_disk(source, offset, size);
    const char *const argv[] = {"qemu-img", "convert",      "-n", "--target-is-zero",
                                "-Oraw",    "--image-opts", part, target,
                                NULL};
    (void)snprintf(target, sizeof(target), UNPACK_FD_PREFIX "%d", source->window);
    bool started = part != NULL && start(source, argv, size);
    free(part);
    if (!started)
        return false;
    while (next_line(source, line))
        continue;
    return disk_helper_end(&source->helper, false) == 0 || explain(source);
}

bool disk_source_skip(struct disk_source *source, uint64_t *offset)
{
    char from[64], line[LINE_MAX_BYTES + 1];
    const char *const map[] = {"qemu-img",      "map", "--output=json", from, "--image-opts",
                               source->options, NULL};
    bool data = false;
    if (*offset >= source->size)
        return true;
    if (source->stream != NULL)
        return disk_stream_skip(source->stream, offset);
    (void)snprintf(from, sizeof(from), "--start-offset=%" PRIu64, *offset);
    if (!start(source, map, 0))
        return false;
    while (!data && next_line(source, line)) {
        json_t *range = parse_range(line);
        uint64_t length = (uint64_t)cli_number(range, "length", 0);
        data = !cli_flag(range, "zero") || length > source->size - *offset;
        *offset += data ? 0 : length - (length % DISK_SECTOR);
        json_decref(range);
    }
    return disk_helper_end(&source->helper, data) == 0 || data || explain(source);
}

bool disk_is_mostly_empty(struct disk_work *work)
{
    const struct disk_file *file = &work->file;
    uint8_t cluster[CLUSTER];
    uint64_t data = 0, at = 0;
    if (file->size <= DISK_RAW_SMALL_BYTES)
        return false;
    while (data <= file->size / 2) {
        off_t next = lseek(file->fd, (off_t)(file->start + at), SEEK_DATA);
        if (next < 0 && errno == ENXIO)
            return true;
        at = next < 0 ? at : ((uint64_t)next - file->start) / CLUSTER * CLUSTER;
        if (at >= file->size)
            return true;
        ssize_t size =
            pread(file->fd, cluster, file->size - at < CLUSTER ? file->size - at : CLUSTER,
                  (off_t)(file->start + at));
        if (size <= 0)
            return size == 0;
        data += ppn_all_zero(cluster, (size_t)size) ? 0 : CLUSTER;
        at += CLUSTER;
        cli_progress_bytes(&work->progress, at, file->size, "Looking for empty space");
    }
    return false;
}
