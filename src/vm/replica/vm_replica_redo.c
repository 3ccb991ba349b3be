// SPDX-License-Identifier: ISC
#include "vm/replica/vm_replica_redo.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/os/os_sparse.h"

/* The mark has its own page, so that writing it cannot tear the record. */
enum { SLOTS = 2, SLOT_BYTES = VM_REDO_PAGE + VM_REDO_RECORD_MAX };

static uint64_t mark_offset(uint64_t sequence)
{
    return sequence % SLOTS * SLOT_BYTES;
}

static uint64_t record_offset(uint64_t sequence)
{
    return mark_offset(sequence) + VM_REDO_PAGE;
}

static int open_in(const char *directory, const char *name, int flags)
{
    char path[OS_PATH_MAX];
    errno = ENAMETOOLONG;
    return os_path_join(path, sizeof(path), directory, name)
               ? -1
               : open(path, flags | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0600);
}

/* The caller frees the content, also after an error. */
static enum ppn_error read_file(const char *directory, const char *name, size_t max,
                                struct ppn_slice *content, struct ppn_failure *failure)
{
    char path[OS_PATH_MAX];
    uint8_t *bytes = NULL;
    size_t size = 0;
    enum ppn_error error = os_path_join(path, sizeof(path), directory, name);

    if (!error)
        error = os_file_read(path, max, &bytes, &size, failure);
    *content = ppn_slice(bytes, size);
    return error;
}

static bool write_at(int fd, uint64_t offset, struct ppn_slice bytes)
{
    errno = ENOSPC; /* a short write sets no errno */
    return pwrite(fd, bytes.data, bytes.size, (off_t)offset) == (ssize_t)bytes.size;
}

/* No record may continue a damaged state.json, because it would never be read. */
static enum ppn_error read_base(const char *directory, const struct ppn_request_id *id,
                                struct vm_checksum *base, struct ppn_failure *failure)
{
    struct vm_replica_facts facts;
    struct ppn_slice text;
    enum ppn_error error =
        read_file(directory, VM_REPLICA_STATE, VM_REPLICA_FACTS_MAX, &text, failure);

    if (!error && vm_replica_facts_parse(text, id, &facts))
        error = ppn_fail(failure, PPN_ERROR_CORRUPT, VM_REPLICA_STATE " is damaged");
    if (!error)
        *base = vm_checksum_of(text);
    free((void *)text.data);
    return error;
}

/* ---- reading ---- */

/* Replaces *newest if the slot has a newer record. Returns 0 or an errno. */
static int read_slot(int fd, uint32_t slot, const struct vm_checksum *base,
                     const struct ppn_request_id *id, struct vm_redo **newest)
{
    uint8_t header[VM_REDO_HEADER], mark[VM_REDO_MARK];
    int number = os_sparse_read(fd, record_offset(slot), header, sizeof(header));
    size_t size = number ? 0 : vm_redo_size(header, base);
    if (size == 0)
        return number;

    struct vm_redo *redo = malloc(sizeof(*redo));
    number = redo ? os_sparse_read(fd, record_offset(slot), redo->bytes, size) : ENOMEM;
    if (!number)
        number = os_sparse_read(fd, mark_offset(slot), mark, sizeof(mark));
    if (number || !vm_redo_parse(ppn_slice(redo->bytes, size), &redo->record) ||
        vm_replica_facts_parse(redo->record.facts, id, &redo->facts) ||
        (*newest && (*newest)->record.sequence > redo->record.sequence)) {
        free(redo);
        return number;
    }

    if (vm_redo_mark_parse(&redo->record.checksum, mark, redo->facts.stamp))
        redo->facts.journal = VM_JOURNAL_NONE;
    free(*newest);
    *newest = redo;
    return 0;
}

enum ppn_error vm_redo_read(const char *directory, const struct ppn_request_id *id,
                            struct vm_redo **redo, struct ppn_failure *failure)
{
    struct vm_checksum base;
    *redo = NULL;
    int fd = open_in(directory, VM_REPLICA_REDO, O_RDONLY);
    if (fd < 0)
        return errno == ENOENT ? PPN_OK : os_fail(failure, VM_REPLICA_REDO);

    enum ppn_error error = read_base(directory, id, &base, failure);
    for (uint32_t slot = 0; !error && slot < SLOTS; slot++) {
        errno = read_slot(fd, slot, &base, id, redo);
        if (errno != 0)
            error = os_fail(failure, VM_REPLICA_REDO);
    }
    close(fd);

    if (error) {
        free(*redo);
        *redo = NULL;
    }
    return error;
}

/* ---- recovering ---- */

bool vm_redo_write_increment(const struct vm_redo *redo, int fd)
{
    struct ppn_slice pages = redo->record.pages;

    for (size_t at = 0; at < pages.size; at += VM_REDO_PAGE_ENTRY)
        if (!write_at(fd, ppn_read_u64(pages.data + at),
                      ppn_slice(pages.data + at + sizeof(uint64_t), VM_REDO_PAGE)))
            return false;
    return ftruncate(fd, (off_t)redo->record.file_bytes) == 0;
}

enum ppn_error vm_redo_unpack(const char *directory, const struct vm_redo *redo,
                              struct ppn_failure *failure)
{
    const int flags = O_WRONLY | O_CREAT | O_EXCL;
    int disk = open_in(directory, VM_REPLICA_NEXT_DISK, flags);
    int list = disk < 0 ? -1 : open_in(directory, VM_REPLICA_NEXT_LIST, flags);
    bool written =
        list >= 0 && vm_redo_write_increment(redo, disk) && write_at(list, 0, redo->record.list);

    os_close(&disk);
    os_close(&list);
    return written ? PPN_OK : os_fail(failure, "cannot restore the last increment");
}

bool vm_redo_repair_table(const char *directory, const struct vm_redo *redo)
{
    uint64_t blocks = vm_checksums_blocks(redo->facts.disk_bytes, VM_REPLICA_BLOCK_BITS);
    struct ppn_slice list = redo->record.list;
    int fd = open_in(directory, VM_REPLICA_TABLE, O_RDWR);
    bool ok = fd >= 0;

    for (size_t at = 0; ok && at < list.size; at += VM_CHECKSUMS_ENTRY) {
        struct vm_checksums_entry entry = vm_checksums_entry_decode(list.data + at);
        uint64_t offset = vm_checksums_offset(entry.block);
        struct vm_checksum stored;

        ok = entry.block < blocks &&
             os_sparse_read(fd, offset, stored.bytes, VM_CHECKSUM_BYTES) == 0 &&
             (vm_checksum_matches(&stored, &entry.sum) ||
              write_at(fd, offset, ppn_slice(entry.sum.bytes, VM_CHECKSUM_BYTES)));
    }

    ok = ok && fdatasync(fd) == 0;
    os_close(&fd);
    return ok;
}

/* ---- writing ---- */

static bool collect_pages(const char *directory, struct ppn_writer *pages, uint64_t *file_bytes)
{
    struct stat about = {0};
    int fd = open_in(directory, VM_REPLICA_NEXT_DISK, O_RDONLY);
    bool ok = fd >= 0 && fstat(fd, &about) == 0;
    *file_bytes = (uint64_t)about.st_size;

    for (uint64_t at = os_sparse_next_data(fd, 0); ok && at < *file_bytes;
         at = os_sparse_next_data(fd, at + VM_REDO_PAGE)) {
        uint8_t page[VM_REDO_PAGE];
        ok = os_sparse_read(fd, at, page, sizeof(page)) == 0;
        if (ok && !ppn_all_zero(page, sizeof(page))) {
            ppn_write_u64(pages, at);
            ppn_write(pages, ppn_slice(page, sizeof(page)));
            ok = !pages->overflow;
        }
    }

    os_close(&fd);
    return ok;
}

/* Otherwise the first mark of a slot would be durable only when the file system commits again. */
static bool allocate_mark(int fd, uint64_t sequence)
{
    static const uint8_t none[VM_REDO_MARK];
    uint64_t offset = mark_offset(sequence);

    return os_sparse_next_data(fd, offset) == offset ||
           write_at(fd, offset, ppn_slice(none, sizeof(none)));
}

/* An overwrite changes no metadata that fdatasync needs, so it costs a single flush. The name of a
 * new file is synced while the file is still empty, so that a crash cannot skip this. The first record
 * empties the file, because one that was unreadable at the start would otherwise count as newer. */
static bool store(const char *directory, uint64_t sequence, struct ppn_slice record)
{
    struct stat about;
    int fd =
        open_in(directory, VM_REPLICA_REDO, O_WRONLY | O_CREAT | (sequence == 1 ? O_TRUNC : 0));
    bool ok = fd >= 0 && fstat(fd, &about) == 0 &&
              (about.st_size > 0 || !os_directory_sync(directory, NULL)) &&
              allocate_mark(fd, sequence) && write_at(fd, record_offset(sequence), record) &&
              fdatasync(fd) == 0;

    os_close(&fd);
    return ok;
}

bool vm_redo_append(const char *directory, struct vm_replica_job *job)
{
    struct vm_redo_record record = {.sequence = job->redo.sequence + 1};
    uint8_t *memory = malloc((size_t)2 * VM_REDO_RECORD_MAX);
    if (!memory)
        return false;

    struct ppn_writer pages = ppn_writer(memory, VM_REDO_RECORD_MAX);
    struct ppn_writer encoded = ppn_writer(memory + VM_REDO_RECORD_MAX, VM_REDO_RECORD_MAX);
    char *facts = vm_replica_facts_text(&job->id, &job->facts);
    bool ok = facts && !read_base(directory, &job->id, &record.base, NULL) &&
              !read_file(directory, VM_REPLICA_NEXT_LIST, VM_REDO_RECORD_MAX, &record.list, NULL) &&
              collect_pages(directory, &pages, &record.file_bytes);

    if (ok) {
        record.facts = ppn_slice(facts, strlen(facts));
        record.pages = ppn_written(&pages);
        vm_redo_encode(&record, &encoded);
        ok = !encoded.overflow && store(directory, record.sequence, ppn_written(&encoded));
    }
    if (ok) {
        job->redo.sequence = record.sequence;
        job->redo.checksum = record.checksum;
    }

    free((void *)record.list.data);
    free(facts);
    free(memory);
    return ok;
}

/* The table is synced last, because that also commits the other changes of this round to the file
 * system, which would otherwise cost two more flushes. The mark needs no flush, since a lost one
 * only causes a replay. It is sent to the disk at once, to make that rare. */
enum ppn_error vm_redo_mark(const char *directory, const struct vm_replica_job *job,
                            struct ppn_failure *failure)
{
    uint8_t mark[VM_REDO_MARK];
    vm_redo_mark_encode(&job->redo.checksum, job->stamp, mark);

    int log = open_in(directory, VM_REPLICA_REDO, O_WRONLY);
    int table = log < 0 ? -1 : open_in(directory, VM_REPLICA_TABLE, O_RDONLY);
    bool ok = table >= 0 &&
              write_at(log, mark_offset(job->redo.sequence), ppn_slice(mark, sizeof(mark))) &&
              fsync(table) == 0;
    if (ok)
        (void)sync_file_range(log, 0, 0, SYNC_FILE_RANGE_WRITE);

    os_close(&log);
    os_close(&table);
    return ok ? PPN_OK : os_fail(failure, "cannot finish the last increment");
}
