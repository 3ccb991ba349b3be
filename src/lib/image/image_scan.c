// SPDX-License-Identifier: ISC
#include "lib/image/image_scan.h"

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/os/os_file.h"

enum {
    VERSION = 1,
    CHECK = crypto_shorthash_BYTES,
    ENTRY = IMAGE_SCAN_STATE + CHECK,
    HAS_SUMS = 1,
    DAMAGED = 2,
    ACCEPTED = 4
};

/* ---- the file "sums" ---- */

/* The key ties the bytes to their image and their position, which exposes a misplaced write. */
static void checksum(const struct image_scan *scan, off_t position, struct ppn_slice bytes,
                     uint8_t check[static CHECK])
{
    uint8_t key[crypto_shorthash_KEYBYTES];
    struct ppn_writer writer = ppn_writer(key, sizeof(key));

    ppn_write_u64(&writer, ppn_read_u64(scan->hash.bytes));
    ppn_write_u64(&writer, (uint64_t)position);
    (void)crypto_shorthash(check, bytes.data, bytes.size, key);
}

static bool ends_in_checksum(const struct image_scan *scan, off_t position, struct ppn_slice bytes)
{
    uint8_t check[CHECK];

    checksum(scan, position, ppn_slice(bytes.data, bytes.size - CHECK), check);
    return memcmp(check, bytes.data + bytes.size - CHECK, CHECK) == 0;
}

void image_scan_encode(const struct image_scan *scan, uint8_t header[static IMAGE_SCAN_HEADER])
{
    const struct image_scan_record *record = &scan->record;
    struct ppn_writer writer = ppn_writer(header, IMAGE_SCAN_HEADER);

    ppn_write_u32(&writer, VERSION);
    ppn_write_u32(&writer, (record->has_sums ? HAS_SUMS : 0u) | (record->damaged ? DAMAGED : 0u) |
                               (record->accepted ? ACCEPTED : 0u));
    ppn_write_u64(&writer, record->file_bytes);
    ppn_write_u64(&writer, record->offset);
    ppn_write_u64(&writer, (uint64_t)record->verified_unix_ms);
    memcpy(header + writer.size, record->state, IMAGE_SCAN_STATE);
    checksum(scan, 0, ppn_slice(header, IMAGE_SCAN_HEADER - CHECK),
             header + IMAGE_SCAN_HEADER - CHECK);
}

bool image_scan_decode(struct image_scan *scan, const uint8_t header[static IMAGE_SCAN_HEADER])
{
    uint32_t flags = ppn_read_u32(header + 4);
    struct image_scan_record record = {.file_bytes = ppn_read_u64(header + 8),
                                       .offset = ppn_read_u64(header + 16),
                                       .verified_unix_ms = (int64_t)ppn_read_u64(header + 24),
                                       .has_sums = flags & HAS_SUMS,
                                       .damaged = flags & DAMAGED,
                                       .accepted = flags & ACCEPTED};

    if (!ends_in_checksum(scan, 0, ppn_slice(header, IMAGE_SCAN_HEADER)) ||
        ppn_read_u32(header) != VERSION || flags > (HAS_SUMS | DAMAGED | ACCEPTED) ||
        record.offset % IMAGE_BLOCK != 0 || record.verified_unix_ms < 0 ||
        (record.has_sums && record.offset >= record.file_bytes))
        return false;

    memcpy(record.state, header + 32, IMAGE_SCAN_STATE);
    scan->record = record;
    return true;
}

static int open_sums(const struct image_scan *scan, int flags)
{
    char path[OS_PATH_MAX];

    if (flags & O_CREAT)
        (void)!os_directory_make_all(scan->paths.folder, 0700, NULL);
    (void)snprintf(path, sizeof(path), "%s/sums", scan->paths.folder);
    return open(path, flags | O_NOFOLLOW | O_CLOEXEC, 0600);
}

void image_scan_load(struct image_scan *scan)
{
    uint8_t header[IMAGE_SCAN_HEADER];
    int fd = open_sums(scan, O_RDONLY);

    if (fd < 0 || !os_read_all(fd, header, sizeof(header)) || !image_scan_decode(scan, header))
        scan->record = (struct image_scan_record){0};
    os_close(&fd);
}

/* The entries must be durable before the header that declares them valid. The header is not synced,
 * because losing it only repeats some work. */
void image_scan_save(const struct image_scan *scan)
{
    uint8_t header[IMAGE_SCAN_HEADER];
    int fd = open_sums(scan, O_WRONLY | O_CREAT);

    image_scan_encode(scan, header);
    if (fd >= 0 && fdatasync(fd) == 0)
        (void)os_write_all(fd, header, sizeof(header));
    os_close(&fd);
}

static off_t entry_position(const struct image_scan *scan)
{
    return (off_t)(IMAGE_SCAN_HEADER + (scan->record.offset / IMAGE_BLOCK * ENTRY));
}

static bool read_entry(const struct image_scan *scan, int sums,
                       uint8_t state[static IMAGE_SCAN_STATE])
{
    uint8_t entry[ENTRY];

    if (sums < 0 || pread(sums, entry, ENTRY, entry_position(scan)) != ENTRY ||
        !ends_in_checksum(scan, entry_position(scan), ppn_slice(entry, ENTRY)))
        return false;
    memcpy(state, entry, IMAGE_SCAN_STATE);
    return true;
}

/* If the write fails, all entries are removed, because the old entry could be from a pass over a
 * damaged image. */
static void write_entry(const struct image_scan *scan, int sums)
{
    uint8_t entry[ENTRY];

    memcpy(entry, scan->record.state, IMAGE_SCAN_STATE);
    checksum(scan, entry_position(scan), ppn_slice(entry, IMAGE_SCAN_STATE),
             entry + IMAGE_SCAN_STATE);
    if (sums >= 0 && pwrite(sums, entry, ENTRY, entry_position(scan)) != ENTRY)
        (void)!ftruncate(sums, 0);
}

/* ---- hashing ---- */

/* Computes the state after the next block; after the last block, that is the image's hash. This uses
 * libsodium, because the state of GnuTLS cannot be saved. */
static void advance(const struct image_scan_record *record, struct ppn_slice block, bool last,
                    uint8_t after[static IMAGE_SCAN_STATE])
{
    crypto_hash_sha256_state sha;
    struct ppn_writer writer = ppn_writer(after, IMAGE_SCAN_STATE);

    (void)crypto_hash_sha256_init(&sha);
    sha.count = record->offset * 8;
    for (size_t i = 0; record->offset > 0 && i < 8; i++)
        sha.state[i] = ppn_read_u32(record->state + (4 * i));

    (void)crypto_hash_sha256_update(&sha, block.data, block.size);
    if (last)
        (void)crypto_hash_sha256_final(&sha, after);
    for (size_t i = 0; !last && i < 8; i++)
        ppn_write_u32(&writer, sha.state[i]);
}

bool image_scan_accepts(const struct image_scan_record *record,
                        const uint8_t expected[static IMAGE_SCAN_STATE], struct ppn_slice bytes)
{
    uint8_t after[IMAGE_SCAN_STATE];

    if (bytes.size != image_block_size(record->file_bytes, record->offset))
        return false;
    advance(record, bytes, record->offset + bytes.size == record->file_bytes, after);
    return memcmp(after, expected, IMAGE_SCAN_STATE) == 0;
}

static enum image_scan_result scan_block(struct image_scan *scan, struct image_medium *medium,
                                         int sums, uint8_t expected[static IMAGE_SCAN_STATE])
{
    struct image_scan_record *record = &scan->record;
    size_t size = image_block_size(medium->file_bytes, record->offset);
    bool last = record->offset + size == medium->file_bytes;
    uint8_t after[IMAGE_SCAN_STATE];

    if (last)
        memcpy(expected, scan->hash.bytes, IMAGE_SCAN_STATE);
    else if (record->has_sums)
        record->has_sums = read_entry(scan, sums, expected);

    enum image_scan_result bad = record->has_sums ? IMAGE_SCAN_BAD_BLOCK : IMAGE_SCAN_BAD_FILE;
    if (!image_medium_read(medium, record->offset, size))
        return bad;
    advance(record, ppn_slice(medium->block, size), last, after);
    if ((last || record->has_sums) && memcmp(after, expected, IMAGE_SCAN_STATE) != 0)
        return bad;

    if (last) {
        *record = (struct image_scan_record){.file_bytes = medium->file_bytes, .has_sums = true};
        return IMAGE_SCAN_INTACT;
    }

    memcpy(record->state, after, IMAGE_SCAN_STATE);
    if (!record->has_sums)
        write_entry(scan, sums);
    record->offset += size;
    return IMAGE_SCAN_MORE;
}

static enum image_scan_result prepare(const struct image_scan *scan, struct image_medium *medium,
                                      struct ppn_slice good, struct ppn_failure *failure)
{
    const struct image_scan_record *record = &scan->record;

    if (!image_medium_open(medium, scan->paths.image)) {
        bool lost = errno == ENOENT || errno == EIO || errno == EBADMSG || errno == EUCLEAN;
        (void)os_fail(failure, "%s", scan->paths.image);
        return lost ? IMAGE_SCAN_BAD_FILE : IMAGE_SCAN_FAILED;
    }
    if (record->offset >= medium->file_bytes ||
        (record->file_bytes != 0 && record->file_bytes != medium->file_bytes))
        return IMAGE_SCAN_BAD_FILE;

    if (good.size > 0 && image_patch_block(&scan->paths, medium, record->offset, good, failure))
        return IMAGE_SCAN_BAD_FILE;
    return IMAGE_SCAN_MORE;
}

enum image_scan_result image_scan_slice(struct image_scan *scan, uint32_t blocks,
                                        struct ppn_slice good,
                                        uint8_t expected[static IMAGE_SCAN_STATE],
                                        struct ppn_failure *failure)
{
    struct image_medium medium;
    int sums = open_sums(scan, O_RDWR | O_CREAT);

    enum image_scan_result result = prepare(scan, &medium, good, failure);
    for (uint32_t i = 0; result == IMAGE_SCAN_MORE && i < blocks; i++)
        result = scan_block(scan, &medium, sums, expected);

    /* Without sums, the state and the entries may have been computed from damaged blocks. */
    if (result == IMAGE_SCAN_BAD_FILE) {
        scan->record.offset = 0;
        if (sums >= 0 && !scan->record.has_sums)
            (void)!ftruncate(sums, IMAGE_SCAN_HEADER);
    }

    image_medium_close(&medium);
    os_close(&sums);
    return result;
}
