// SPDX-License-Identifier: ISC
#include <archive.h>
#include <archive_entry.h>
#include <errno.h>
#include <unistd.h>

#include "lib/unpack/scratch_file.h"
#include "lib/unpack/unpack.h"

enum { READ_BYTES = 64 * 1024 };

struct input {
    int fd;
    uint8_t bytes[READ_BYTES];
};

static la_ssize_t read_input(struct archive *archive, void *context, const void **bytes)
{
    struct input *input = context;
    ssize_t size = scratch_read(input->fd, input->bytes, sizeof(input->bytes));

    if (size < 0)
        archive_set_error(archive, errno, "%s", strerror(errno));
    *bytes = input->bytes;
    return size;
}

static la_int64_t skip_input(struct archive *, void *context, la_int64_t size)
{
    const struct input *input = context;
    return lseek(input->fd, size, SEEK_CUR) >= 0 ? size : 0;
}

static enum ppn_error broken(struct archive *archive, struct ppn_failure *failure)
{
    const char *why = archive_error_string(archive);
    if (why == NULL || strcasestr(why, "truncated") != NULL)
        return ppn_fail(failure, PPN_ERROR_CORRUPT, "it is cut off; copy it again");
    return ppn_fail(failure, PPN_ERROR_CORRUPT, "it is damaged (tar: %.100s); copy it again", why);
}

static enum ppn_error send_member(struct archive *archive, struct archive_entry *entry,
                                  la_int64_t file_bytes, unpack_sink *sink,
                                  struct ppn_failure *failure)
{
    const char *path = archive_entry_pathname(entry);
    la_int64_t start = archive_filter_bytes(archive, 0), size = archive_entry_size(entry);
    if (path == NULL || strlen(path) > UNPACK_NAME_MAX)
        path = "?";
    if (archive_entry_filetype(entry) == AE_IFDIR)
        return PPN_OK;
    if (archive_entry_filetype(entry) != AE_IFREG || archive_entry_hardlink(entry) != NULL)
        return ppn_fail(failure, PPN_ERROR_REFUSED, "its entry \"%.80s\" is not a regular file",
                        path);
    if (archive_entry_sparse_count(entry) > 0)
        return ppn_fail(failure, PPN_ERROR_UNSUPPORTED,
                        "its entry \"%.80s\" is stored with holes; unpack it, and pack it again "
                        "without --sparse",
                        path);
    if (size < 0 || size > file_bytes - start)
        return ppn_fail(failure, PPN_ERROR_CORRUPT, "it is cut off inside \"%.80s\"; copy it again",
                        path);
    sink(UNPACK_FILE, (uint64_t)start, ppn_slice(path, strlen(path)));
    sink(UNPACK_END, (uint64_t)size, ppn_slice("", 0));
    return PPN_OK;
}

static enum ppn_error walk(struct archive *archive, la_int64_t file_bytes, unpack_sink *sink,
                           struct ppn_failure *failure)
{
    for (int entries = 0; entries <= UNPACK_MEMBERS_MAX; entries++) {
        struct archive_entry *entry = NULL;
        int status = archive_read_next_header(archive, &entry);
        if (status == ARCHIVE_EOF)
            return PPN_OK;
        if (status != ARCHIVE_OK && status != ARCHIVE_WARN)
            return broken(archive, failure);
        enum ppn_error error = send_member(archive, entry, file_bytes, sink, failure);
        if (error != PPN_OK)
            return error;
    }
    return ppn_fail(failure, PPN_ERROR_TOO_BIG,
                    "it has more than %d entries, so it is not an export", UNPACK_MEMBERS_MAX);
}

enum ppn_error unpack_members(int fd, unpack_sink *sink, struct ppn_failure *failure)
{
    struct input input = {.fd = fd};
    la_int64_t file_bytes = lseek(fd, 0, SEEK_END);
    struct archive *archive = archive_read_new();
    if (archive == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    (void)archive_read_support_format_tar(archive);
    (void)lseek(fd, 0, SEEK_SET);
    enum ppn_error error =
        archive_read_open2(archive, &input, NULL, read_input, skip_input, NULL) == ARCHIVE_OK
            ? walk(archive, file_bytes, sink, failure)
            : broken(archive, failure);
    (void)archive_read_free(archive);
    return error;
}
