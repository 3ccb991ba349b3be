// SPDX-License-Identifier: ISC
#include <archive.h>
#include <archive_entry.h>
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>
#include <zlib.h>

#include "lib/base/step.h"
#include "lib/unpack/scratch_file.h"
#include "lib/unpack/unpack.h"

enum {
    PAGE = 4096,
    READ_BYTES = 64 * 1024,
    GZIP_FIRST_BYTE = 0x1f,
    GZIP_WINDOW_BITS = 16 + MAX_WBITS, /* 16 asks for the gzip format */
    TAR_BLOCK = 512,
    TAR_MAGIC_AT = 257,
    ENTRIES_MAX = 4 * UNPACK_FILES_MAX, /* including folders */
    PROGRESS_BYTES = 16 * 1024 * 1024
};

struct job {
    struct unpack_input from;
    int64_t position; /* the offset in `from` */
    bool in_place;    /* a plain tar, whose files need no copy */
    const char *packing;
    unpack_sink *sink;
    struct ppn_failure failure; /* only the first is kept, since it is nearest to the cause */
    z_stream gzip;              /* libarchive does not check the CRC of gzip; zlib does */
    bool in_member;             /* gzip files can be joined; each is a member */
    uint8_t input[READ_BYTES];
    struct archive *filter; /* the other compressions; NULL for gzip */
    uint8_t block[UNPACK_DATA_MAX];
    ssize_t held; /* bytes in `block` that next_block returns again */
    uint64_t reported;
};

static bool failed(const struct job *job)
{
    return job->failure.code != PPN_OK;
}

static void broken(struct job *job, const char *why)
{
    if (failed(job))
        return;
    why = why != NULL ? why : "no details";
    if (strcasestr(why, "truncated") != NULL || strstr(why, "No progress") != NULL)
        (void)ppn_fail(&job->failure, PPN_ERROR_CORRUPT,
                       "it is cut off: its %s data ends too early; download or copy it again",
                       job->packing);
    else if (strstr(why, "Unsupported") != NULL || strstr(why, "memory") != NULL)
        (void)ppn_fail(&job->failure, PPN_ERROR_UNSUPPORTED,
                       "PPN cannot unpack this kind of %s (%.100s); unpack it, and add the disk",
                       job->packing, why);
    else
        (void)ppn_fail(&job->failure, PPN_ERROR_CORRUPT,
                       "it is damaged or cut off (%s: %.100s); download or copy it again",
                       job->packing, why);
}

/* Reads into job->input. The file's offset is set only to show `ppn` the progress: another
 * ppn-unpack may share it. */
static la_ssize_t read_input(struct archive *, void *context, const void **bytes)
{
    struct job *job = context;
    int64_t at = job->from.start + job->position, left = job->from.size - job->position;
    ssize_t size = scratch_pread(job->from.fd, job->input,
                                 left < READ_BYTES ? (size_t)left : READ_BYTES, (uint64_t)at);
    if (size < 0)
        broken(job, strerror(errno));
    else
        job->position += size;
    (void)lseek(job->from.fd, at, SEEK_SET);
    *bytes = job->input;
    return size;
}

/* Stops at both ends of the input. */
static la_int64_t seek_input(struct archive *, void *context, la_int64_t offset, int whence)
{
    struct job *job = context;
    int64_t base = whence == SEEK_SET ? 0 : whence == SEEK_CUR ? job->position : job->from.size;
    job->position = offset < -base                   ? 0
                    : offset > job->from.size - base ? job->from.size
                                                     : base + offset;
    return job->position;
}

static la_int64_t skip_input(struct archive *archive, void *context, la_int64_t bytes)
{
    int64_t before = ((struct job *)context)->position;
    return seek_input(archive, context, bytes, SEEK_CUR) - before;
}

static int open_input(struct job *job, struct archive *archive)
{
    job->position = 0;
    (void)archive_read_set_seek_callback(archive, seek_input);
    return archive_read_open2(archive, job, NULL, read_input, skip_input, NULL);
}

/* Sends the data without its pages of zeros, aligned to the pages of the file that `ppn` writes. */
static void send_data(struct job *job, const uint8_t *bytes, size_t size, uint64_t offset)
{
    size_t start = 0, at = 0;
    while (at < size) {
        size_t piece = PAGE - (size_t)((offset + at) % PAGE);
        piece = piece < size - at ? piece : size - at;
        bool zero = ppn_all_zero(bytes + at, piece);
        if (at > start && (zero || at + piece - start > UNPACK_DATA_MAX)) {
            job->sink(UNPACK_DATA, offset + start, ppn_slice(bytes + start, at - start));
            start = at;
        }
        at += piece;
        start = zero ? at : start;
    }
    if (at > start || offset + at - job->reported >= PROGRESS_BYTES) {
        job->sink(UNPACK_DATA, offset + start, ppn_slice(bytes + start, at - start));
        job->reported = offset + at;
    }
}

static bool leaves_archive(const char *path)
{
    for (const char *at = path; (at = strstr(at, "..")) != NULL; at++) {
        if ((at == path || at[-1] == '/' || at[-1] == '\\') && strchr("/\\", at[2]) != NULL)
            return true;
    }
    return path[0] == '/';
}

static const char *path_of(struct archive_entry *entry)
{
    const char *path = archive_entry_pathname(entry);
    return path != NULL && path[0] != '\0' ? path : "?";
}

static void check_entry(struct job *job, struct archive_entry *entry)
{
    const char *path = path_of(entry), *fault = NULL;
    if (strcmp(path, UNPACK_XVA_FIRST) == 0)
        (void)ppn_fail(&job->failure, PPN_ERROR_UNSUPPORTED, UNPACK_XVA_REFUSAL);
    else if (strcmp(path, "./etc/vzdump/pct.conf") == 0)
        (void)ppn_fail_with(&job->failure, PPN_ERROR_UNSUPPORTED, PPN_NEXT(RUN),
                            "it is the backup of a Proxmox container, which has files but no disk "
                            "and no kernel; create a VM with {next}, and copy the files into it");
    else if (archive_entry_is_encrypted(entry))
        fault = "is encrypted";
    else if (strlen(path) > UNPACK_NAME_MAX)
        fault = "has a path of more than 1023 bytes";
    else if (leaves_archive(path))
        fault = "has a path that leads out of the archive";
    if (fault != NULL)
        (void)ppn_fail(&job->failure, PPN_ERROR_REFUSED,
                       "its entry \"%.80s\" %s; if you trust the archive, unpack it and add the "
                       "disk",
                       path, fault);
}

static void send_entry(struct job *job, struct archive *archive, struct archive_entry *entry)
{
    const char *path = path_of(entry);
    const void *bytes;
    size_t size;
    la_int64_t offset, end = archive_entry_size(entry);
    int status;
    job->sink(UNPACK_FILE, 0, ppn_slice(path, strlen(path)));
    if (job->in_place && archive_entry_sparse_count(entry) == 0) {
        job->sink(UNPACK_IN_PLACE, (uint64_t)archive_filter_bytes(archive, 0), ppn_slice("", 0));
        job->sink(UNPACK_END, (uint64_t)end, ppn_slice("", 0));
        return;
    }
    while ((status = archive_read_data_block(archive, &bytes, &size, &offset)) == ARCHIVE_OK) {
        if (size > 0)
            send_data(job, bytes, size, (uint64_t)offset);
    }
    if (status == ARCHIVE_EOF)
        job->sink(UNPACK_END, (uint64_t)end, ppn_slice("", 0));
    else
        broken(job, archive_error_string(archive));
}

/* Checks each entry, and with `send` also unpacks it. */
static void walk(struct job *job, struct archive *archive, bool send)
{
    struct archive_entry *entry;
    bool ovf = false;
    for (int entries = 0, files = 0; !failed(job);) {
        int status = archive_read_next_header(archive, &entry);
        if (status == ARCHIVE_EOF)
            break;
        if (status < ARCHIVE_WARN) { /* a warning is about the encoding of a name */
            broken(job, archive_error_string(archive));
            return;
        }
        /* Links and devices are skipped. They can do no harm: no entry is written by name. */
        bool file =
            archive_entry_filetype(entry) == AE_IFREG && archive_entry_hardlink(entry) == NULL;
        files += file;
        job->in_place = job->in_place && files <= UNPACK_IN_PLACE_MAX;
        ovf = ovf || strcasestr(path_of(entry), ".ovf") != NULL;
        check_entry(job, entry);
        if (++entries > ENTRIES_MAX || files > UNPACK_FILES_MAX)
            (void)ppn_fail(&job->failure, PPN_ERROR_TOO_BIG,
                           "it is over the limit of %d files or %d entries; unpack it, and add "
                           "the disk",
                           UNPACK_FILES_MAX, ENTRIES_MAX);
        if (send && file && !failed(job))
            send_entry(job, archive, entry);
    }
    /* libarchive accepts a tar without its end mark. In an OVA the OVF shows what is missing. */
    if ((archive_format(archive) & ARCHIVE_FORMAT_BASE_MASK) == ARCHIVE_FORMAT_TAR && !ovf &&
        archive_filter_bytes(archive, 0) < archive_read_header_position(archive) + TAR_BLOCK)
        broken(job, "truncated");
}

static void read_archive(struct job *job, bool send)
{
    struct archive *archive = archive_read_new();
    bool zip = strcmp(job->packing, "zip") == 0;
    (void)(zip ? archive_read_support_format_zip_seekable(archive)
               : archive_read_support_format_tar(archive));
    if (open_input(job, archive) == ARCHIVE_OK)
        walk(job, archive, send);
    else /* a zip has its directory at the end */
        broken(job, zip ? "truncated" : archive_error_string(archive));
    (void)archive_read_free(archive);
}

/* gzread() is not used, because it misses a truncation at the end of the caller's buffer. */
static ssize_t inflate_block(struct job *job)
{
    z_stream *gzip = &job->gzip;
    gzip->next_out = job->block;
    gzip->avail_out = sizeof(job->block);
    while (gzip->avail_out > 0 && !failed(job)) {
        if (gzip->avail_in == 0) {
            const void *bytes;
            ssize_t size = read_input(NULL, job, &bytes);
            gzip->next_in = job->input;
            gzip->avail_in = size > 0 ? (unsigned)size : 0;
        }
        /* Like gzip, ignore what follows the last member: OpenWrt appends a signature. */
        if (!job->in_member && (gzip->avail_in == 0 || gzip->next_in[0] != GZIP_FIRST_BYTE))
            break;
        int status = inflate(gzip, Z_NO_FLUSH);
        job->in_member = status != Z_STREAM_END;
        if (status == Z_STREAM_END)
            (void)inflateReset(gzip);
        else if (status != Z_OK)
            broken(job, status == Z_BUF_ERROR ? "truncated" : gzip->msg);
    }
    return (ssize_t)(sizeof(job->block) - gzip->avail_out);
}

/* Decompresses into job->block. Returns the bytes, 0 at the end, or -1. */
static ssize_t next_block(struct job *job)
{
    ssize_t size = job->held;
    job->held = 0;
    if (size > 0)
        return size;
    if (job->filter == NULL)
        size = inflate_block(job);
    else
        size = archive_read_data(job->filter, job->block, sizeof(job->block));
    if (size < 0)
        broken(job, archive_error_string(job->filter));
    return failed(job) ? -1 : size;
}

static la_ssize_t supply_tar(struct archive *, void *context, const void **bytes)
{
    struct job *job = context;
    *bytes = job->block;
    return next_block(job);
}

static void read_stream(struct job *job)
{
    ssize_t size = next_block(job);
    if (size >= TAR_BLOCK && memcmp(job->block + TAR_MAGIC_AT, "ustar", 5) == 0) {
        struct archive *tar = archive_read_new();
        job->held = size;
        (void)archive_read_support_format_tar(tar);
        if (archive_read_open(tar, job, NULL, supply_tar, NULL) == ARCHIVE_OK)
            walk(job, tar, true);
        else
            broken(job, archive_error_string(tar));
        (void)archive_read_free(tar);
        while (!failed(job) && next_block(job) > 0) /* read to the end, where the checksum is */
            continue;
        return;
    }
    uint64_t offset = 0;
    job->sink(UNPACK_FILE, 0, ppn_slice("", 0));
    for (; size > 0; size = next_block(job)) {
        send_data(job, job->block, (size_t)size, offset);
        offset += (uint64_t)size;
    }
    if (size == 0)
        job->sink(UNPACK_END, offset, ppn_slice("", 0));
}

static void read_gzip(struct job *job)
{
    if (inflateInit2(&job->gzip, GZIP_WINDOW_BITS) != Z_OK) {
        broken(job, "out of memory");
        return;
    }
    job->in_member = true;
    read_stream(job);
    (void)inflateEnd(&job->gzip);
}

static void read_filtered(struct job *job)
{
    struct archive_entry *entry;
    job->filter = archive_read_new();
    (void)(strcmp(job->packing, "xz") == 0     ? archive_read_support_filter_xz(job->filter)
           : strcmp(job->packing, "zstd") == 0 ? archive_read_support_filter_zstd(job->filter)
                                               : archive_read_support_filter_bzip2(job->filter));
    (void)archive_read_support_format_raw(job->filter);
    (void)archive_read_support_format_empty(job->filter);
    int status = open_input(job, job->filter);
    if (status == ARCHIVE_OK)
        status = archive_read_next_header(job->filter, &entry);
    if (status == ARCHIVE_EOF)
        (void)ppn_fail(&job->failure, PPN_ERROR_INVALID,
                       "it is empty once unpacked; download or pack it again");
    else if (status != ARCHIVE_OK)
        broken(job, archive_error_string(job->filter));
    else if (archive_filter_count(job->filter) < 2) /* too short for the decompressor */
        broken(job, "truncated");
    else
        read_stream(job);
    (void)archive_read_free(job->filter);
}

enum ppn_error unpack_extract(struct unpack_input input, const char *packing, unpack_sink *sink,
                              struct ppn_failure *failure)
{
    struct job *job = calloc(1, sizeof(*job));
    if (job == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    job->from = input;
    job->packing = packing;
    job->sink = sink;
    job->in_place = strcmp(packing, "tar") == 0;
    if (strcmp(packing, "tar") == 0 || strcmp(packing, "zip") == 0) {
        read_archive(job, false); /* a quick pass that finds most refusals */
        if (!failed(job))
            read_archive(job, true);
    } else if (strcmp(packing, "gzip") == 0) {
        read_gzip(job);
    } else {
        read_filtered(job);
    }
    *failure = job->failure;
    free(job);
    return failure->code;
}
