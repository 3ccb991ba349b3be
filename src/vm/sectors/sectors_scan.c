// SPDX-License-Identifier: ISC
/* Finds the unreadable sectors of a disk's file, and punches holes over those that the request
 * allows it to discard. */

#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/number.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_file.h"
#include "lib/os/os_sparse.h"
#include "vm/sectors/sectors_protocol.h"

enum { CHUNK_BYTES = 1 << 20 };

static _Alignas(SECTOR_BYTES) uint8_t buffer[CHUNK_BYTES];
static uint64_t file_bytes;

static bool is_readable(uint64_t offset, size_t size)
{
    return pread(SECTORS_FD_DISK, buffer, size, (off_t)offset) >=
           (ssize_t)ppn_min(size, file_bytes - offset);
}

static bool read_sector(void *, uint64_t offset, uint8_t *bytes, size_t size)
{
    bool readable = is_readable(offset, size);

    memcpy(bytes, buffer, size);
    return readable;
}

/* Returns the number of sectors found, and moves *offset to where the scan has stopped. */
static uint32_t find_unreadable(uint64_t *offset, struct sector bad[static SECTORS_PER_RUN])
{
    struct ppn_instant deadline = ppn_after(os_clock_monotonic(), ppn_seconds(SECTORS_RUN_S));
    uint64_t bad_chunk_end = 0;
    uint32_t count = 0;

    do {
        *offset = os_sparse_next_data(SECTORS_FD_DISK, *offset) / SECTOR_BYTES * SECTOR_BYTES;
        if (*offset >= file_bytes)
            break;

        if (*offset >= bad_chunk_end) {
            if (is_readable(*offset, CHUNK_BYTES)) {
                *offset += CHUNK_BYTES;
                continue;
            }
            bad_chunk_end = *offset + CHUNK_BYTES;
        }

        if (!is_readable(*offset, SECTOR_BYTES))
            bad[count++] = (struct sector){.file_offset = *offset};
        *offset += SECTOR_BYTES;
    } while (count < SECTORS_PER_RUN && !ppn_due(deadline, os_clock_monotonic()));
    return count;
}

/* Adds the sector to the answer, and returns whether to discard it. */
static bool report(const struct sectors_request *request, const struct sector *sector,
                   struct sectors_answer *answer)
{
    switch (sector->owner) {
    case SECTOR_DISK:
        answer->disk_offsets[answer->disk_count++] = sector->guest_offset;
        return request->clears_disk;
    case SECTOR_SNAPSHOT:
        if (answer->snapshot_count++ == 0) {
            answer->snapshot_offset = sector->guest_offset;
            memcpy(answer->tag, sector->tag, SECTOR_TAG);
        }
        return request->clears_snapshots;
    case SECTOR_UNUSED:
        answer->unused_count += request->clears_unused;
        return request->clears_unused;
    case SECTOR_OTHER_SNAPSHOT:
    case SECTOR_METADATA:
        break;
    }
    return false;
}

enum ppn_error sectors_scan(const struct sectors_request *request, struct sectors_answer *answer,
                            struct ppn_failure *failure)
{
    static struct sector bad[SECTORS_PER_RUN];
    struct stat about;
    if (fstat(SECTORS_FD_DISK, &about) != 0)
        return os_fail(failure, "cannot examine the disk");
    file_bytes = (uint64_t)about.st_size;

    /* Bypass the page cache. It reads in large units, so a bad sector would make its neighbours
     * fail too. */
    (void)fcntl(SECTORS_FD_DISK, F_SETFL, O_DIRECT);
    uint64_t offset = request->from;
    uint32_t count = find_unreadable(&offset, bad);
    answer->next = offset < file_bytes ? offset : 0;

    if (!sector_find_owners(&(struct image_reader){read_sector, NULL, file_bytes}, request->tag,
                            bad, count))
        return PPN_ERROR_CORRUPT;
    for (uint32_t i = 0; i < count; i++)
        if (bad[i].owner == SECTOR_METADATA && !request->tag[0])
            return PPN_ERROR_CORRUPT;

    /* Unlike a write, a hole also helps if the drive has no spare sectors left. */
    for (uint32_t i = 0; i < count; i++)
        if (report(request, &bad[i], answer) &&
            fallocate(SECTORS_FD_DISK, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                      (off_t)bad[i].file_offset, SECTOR_BYTES) != 0)
            return os_fail(failure, "cannot discard a bad sector");
    return PPN_OK;
}
