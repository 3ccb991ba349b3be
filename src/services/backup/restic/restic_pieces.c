// SPDX-License-Identifier: ISC
#include "services/backup/restic/restic_pieces.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/number.h"
#include "lib/image/image_format.h"
#include "lib/os/os_file.h"

enum { PIECE_TIME = 1000000000, OPEN_FOLDERS = 4 };
_Static_assert((uint64_t)RESTIC_PIECES_MAX *RESTIC_PIECE_BYTES >= IMAGE_VIRTUAL_MAX, "all fit");

void restic_pieces_set(struct restic_pieces *pieces, uint32_t number, const struct vm_checksum *sum)
{
    pieces->checksums[number] = *sum;
    if (number < RESTIC_FIRMWARE_PIECE && number >= pieces->end)
        pieces->end = number + 1;
}

void restic_pieces_cut(struct restic_pieces *pieces, uint32_t end)
{
    for (; pieces->end > end; pieces->end--)
        if (!vm_checksum_is_zero(&pieces->checksums[pieces->end - 1]))
            pieces->checksums[pieces->end - 1] = (struct vm_checksum){0};
}

bool restic_pieces_next(const struct restic_pieces *pieces, uint32_t *number)
{
    for (; *number < RESTIC_PIECES_END; ++*number) {
        if (*number >= pieces->end && *number < RESTIC_FIRMWARE_PIECE)
            *number = RESTIC_FIRMWARE_PIECE;
        if (!vm_checksum_is_zero(&pieces->checksums[*number]))
            return true;
    }
    return false;
}

struct ppn_hash restic_pieces_digest(const struct restic_pieces *pieces, uint32_t *count)
{
    crypto_generichash_state state;
    struct ppn_hash digest;
    uint32_t found = 0;
    (void)crypto_generichash_init(&state, NULL, 0, sizeof(digest.bytes));
    for (uint32_t number = 0; restic_pieces_next(pieces, &number); number++, found++) {
        char path[RESTIC_PIECE_PATH];
        restic_piece_path(number, &pieces->checksums[number], path);
        (void)crypto_generichash_update(&state, (const uint8_t *)path, strlen(path) + 1);
    }
    (void)crypto_generichash_final(&state, digest.bytes, sizeof(digest.bytes));
    if (count != NULL)
        *count = found;
    return digest;
}

bool restic_pieces_match(const struct restic_pieces *pieces, const char *sums, uint32_t *count)
{
    struct ppn_hash digest = restic_pieces_digest(pieces, count);
    char text[PPN_HEX_MAX];

    ppn_hex(digest.bytes, sizeof(digest.bytes), text);
    return strcmp(text, sums) == 0;
}

bool restic_path_number(const char *path, const char *prefix, uint32_t *number)
{
    enum { DIGITS_MAX = 9 };
    if (strncmp(path, prefix, strlen(prefix)) != 0)
        return false;

    const char *digits = path + strlen(prefix);
    size_t count = strspn(digits, "0123456789");
    *number = (uint32_t)strtoul(digits, NULL, 10);
    return count > 0 && count <= DIGITS_MAX && digits[count] == '\0';
}

static const struct vm_firmware_state_kind *kind_of(uint32_t number)
{
    return vm_firmware_state_kind((enum vm_firmware_state)(number - RESTIC_FIRMWARE_PIECE));
}

size_t restic_piece_size(uint32_t number)
{
    return number >= RESTIC_FIRMWARE_PIECE ? kind_of(number)->bytes_max : RESTIC_PIECE_BYTES;
}

void restic_piece_path(uint32_t number, const struct vm_checksum *sum,
                       char path[static RESTIC_PIECE_PATH])
{
    char hex[2 * VM_CHECKSUM_BYTES + 1];
    ppn_hex(sum->bytes, sizeof(sum->bytes), hex);
    if (number >= RESTIC_FIRMWARE_PIECE)
        (void)snprintf(path, RESTIC_PIECE_PATH, "%s.%s", kind_of(number)->piece, hex);
    else
        (void)snprintf(path, RESTIC_PIECE_PATH, "disk/%u/%u.%s", number / RESTIC_FOLDER_PIECES,
                       number, hex);
}

static uint32_t firmware_number(const char *path)
{
    uint32_t number = RESTIC_FIRMWARE_PIECE;
    while (number < RESTIC_PIECES_END &&
           strncmp(path, kind_of(number)->piece, strlen(kind_of(number)->piece)) != 0)
        number++;
    return number;
}

bool restic_piece_parse(const char *path, uint32_t *number, struct vm_checksum *sum)
{
    const char *slash = strrchr(path, '/'), *dot = strrchr(path, '.');
    unsigned long found = slash != NULL ? strtoul(slash + 1, NULL, 10) : firmware_number(path);
    char again[RESTIC_PIECE_PATH];
    if (dot == NULL || found >= RESTIC_PIECES_END ||
        ppn_unhex(dot + 1, sum->bytes, sizeof(sum->bytes)) != PPN_OK || vm_checksum_is_zero(sum))
        return false;
    *number = (uint32_t)found;
    restic_piece_path(*number, sum, again);
    return strcmp(path, again) == 0;
}

const char *restic_piece_mentioned(const char *text, char path[static RESTIC_PIECE_PATH])
{
    struct vm_checksum sum;
    uint32_t number;

    while ((text = strstr(text, "disk/")) != NULL) {
        size_t length = strcspn(text, ": \n\"");
        (void)snprintf(path, RESTIC_PIECE_PATH, "%.*s", (int)(length % RESTIC_PIECE_PATH), text);
        text += length;
        if (restic_piece_parse(path, &number, &sum))
            return text;
    }
    return NULL;
}

bool restic_tar_parse(const uint8_t header[static RESTIC_TAR_BLOCK],
                      char path[static RESTIC_PIECE_PATH], size_t *size)
{
    enum { SIZE_AT = 124, SIZE_DIGITS = 11 };
    size_t length = strnlen((const char *)header, RESTIC_PIECE_PATH) % RESTIC_PIECE_PATH;
    memcpy(path, header, length);
    path[length] = '\0';
    *size = 0;
    for (const uint8_t *digit = header + SIZE_AT; digit < header + SIZE_AT + SIZE_DIGITS; digit++) {
        *size = *size * 8 + (*digit & 7U);
        if (*digit < '0' || *digit > '7' || *size > RESTIC_PIECE_BYTES)
            return false;
    }
    return true;
}

static bool make_folders(const char *path)
{
    char folder[RESTIC_PIECE_PATH];
    (void)snprintf(folder, sizeof(folder), "%.*s", (int)(strrchr(path, '/') - path), path);
    return (mkdir("disk", 0700) == 0 || errno == EEXIST) && mkdir(folder, 0700) == 0;
}

static int create_piece(const char *path, uint32_t number, const uint8_t *bytes)
{
    static const struct timespec times[] = {{.tv_sec = PIECE_TIME}, {.tv_sec = PIECE_TIME}};
    size_t size = restic_piece_size(number);
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, bytes != NULL ? 0400 : 0);
    if (fd < 0)
        return errno;
    bool done = (bytes != NULL ? os_write_all(fd, bytes, size) : ftruncate(fd, (off_t)size) == 0) &&
                futimens(fd, times) == 0;
    int error = done ? 0 : errno;
    return close(fd) != 0 && done ? errno : error;
}

int restic_tree_put(uint32_t number, const struct vm_checksum *sum)
{
    char path[RESTIC_PIECE_PATH];
    restic_piece_path(number, sum, path);
    (void)unlink(path);
    int error = create_piece(path, number, NULL);
    if (error != ENOENT || number >= RESTIC_FIRMWARE_PIECE)
        return error;
    return make_folders(path) ? create_piece(path, number, NULL) : errno;
}

static const char *staged_path(uint32_t number, char path[static RESTIC_PIECE_PATH])
{
    (void)snprintf(path, RESTIC_PIECE_PATH, RESTIC_SCRATCH "/%u.piece", number);
    return path;
}

int restic_tree_stage(uint32_t number, const uint8_t *bytes)
{
    char path[RESTIC_PIECE_PATH];
    return create_piece(staged_path(number, path), number, bytes);
}

int restic_tree_add(uint32_t number, const struct vm_checksum *sum)
{
    char from[RESTIC_PIECE_PATH], to[RESTIC_PIECE_PATH];
    restic_piece_path(number, sum, to);
    bool moved = rename(staged_path(number, from), to) == 0 ||
                 (errno == ENOENT && number < RESTIC_FIRMWARE_PIECE && make_folders(to) &&
                  rename(from, to) == 0);
    return moved ? 0 : errno;
}

/* nftw passes no context. */
static struct restic_pieces *being_read;
static const struct restic_pieces *being_synced;

static int read_entry(const char *path, const struct stat *, int kind, struct FTW *where)
{
    struct vm_checksum sum;
    uint32_t number;
    if (kind == FTW_F && where->level > 0 && restic_piece_parse(path + strlen("./"), &number, &sum))
        restic_pieces_set(being_read, number, &sum);
    return 0;
}

int restic_tree_read(struct restic_pieces *pieces)
{
    being_read = pieces;
    return nftw(".", read_entry, OPEN_FOLDERS, FTW_PHYS) == 0 ? 0 : errno;
}

static int sync_entry(const char *path, const struct stat *about, int kind, struct FTW *where)
{
    struct vm_checksum sum;
    uint32_t number;
    if (where->level == 0)
        return 0;
    if (kind == FTW_DP) {
        (void)rmdir(path);
        return 0;
    }
    bool right = being_synced != NULL && kind == FTW_F &&
                 restic_piece_parse(path + strlen("./"), &number, &sum) &&
                 vm_checksum_matches(&sum, &being_synced->checksums[number]) &&
                 about->st_mode == S_IFREG && about->st_size == (off_t)restic_piece_size(number) &&
                 about->st_mtim.tv_sec == PIECE_TIME && about->st_mtim.tv_nsec == 0;
    return right ? 0 : unlink(path);
}

int restic_tree_sync(const struct restic_pieces *pieces)
{
    being_synced = pieces;
    int error = nftw(".", sync_entry, OPEN_FOLDERS, FTW_PHYS | FTW_DEPTH) == 0 ? 0 : errno;
    for (uint32_t number = 0; error == 0 && pieces != NULL && restic_pieces_next(pieces, &number);
         number++) {
        char path[RESTIC_PIECE_PATH];
        restic_piece_path(number, &pieces->checksums[number], path);
        if (access(path, F_OK) != 0)
            error = restic_tree_put(number, &pieces->checksums[number]);
    }
    return error;
}

void restic_pieces_add_listed(struct restic_pieces *pieces, const char *listing)
{
    for (const char *line = listing; line != NULL && *line != '\0';) {
        char path[RESTIC_PIECE_PATH + 1];
        size_t length = strcspn(line, "\n");
        struct vm_checksum sum;
        uint32_t number;
        (void)snprintf(path, sizeof(path), "%.*s", (int)length, line);
        if (path[0] == '/' && restic_piece_parse(path + 1, &number, &sum))
            restic_pieces_set(pieces, number, &sum);
        line += length + (line[length] == '\n');
    }
}

/* Returns the text between the next `start` and the following `end`, and moves `rest` behind it. Its
 * data is NULL if there is none. */
static struct ppn_slice next_between(struct ppn_slice *rest, const char *start, char end)
{
    const uint8_t *limit = rest->data + rest->size;
    const uint8_t *from = memmem(rest->data, rest->size, start, strlen(start));
    if (from == NULL)
        return (struct ppn_slice){};

    from += strlen(start);
    const uint8_t *to = memchr(from, end, (size_t)(limit - from));
    if (to == NULL)
        return (struct ppn_slice){};

    *rest = ppn_slice(to + 1, (size_t)(limit - to - 1));
    return ppn_slice(from, (size_t)(to - from));
}

uint32_t restic_pieces_add_folder(struct restic_pieces *pieces, uint32_t folder,
                                  struct ppn_slice text,
                                  bool (*has_blob)(void *context, struct ppn_slice id),
                                  void *context)
{
    struct ppn_slice rest = text, name, content, id;
    uint32_t count = 0, lists = 0, number;
    struct vm_checksum sum;
    char path[RESTIC_PIECE_PATH];

    while ((name = next_between(&rest, "\"name\":\"", '"')).data != NULL) {
        (void)snprintf(path, sizeof(path), "disk/%u/%.*s", folder,
                       (int)ppn_min(name.size, sizeof(path)), (const char *)name.data);
        if (restic_piece_parse(path, &number, &sum)) {
            restic_pieces_set(pieces, number, &sum);
            count++;
        }
    }

    for (rest = text; (content = next_between(&rest, "\"content\":[", ']')).data != NULL; lists++) {
        bool has_content = false;
        while ((id = next_between(&content, "\"", '"')).data != NULL && has_blob(context, id))
            has_content = true;
        if (!has_content || id.data != NULL)
            return 0;
    }
    return lists == count ? count : 0;
}

/* The chmod is needed because restic may restore a piece with a placeholder's unreadable mode. */
size_t restic_piece_take(const char *path, uint8_t bytes[static RESTIC_PIECE_BYTES + 1])
{
    int fd =
        chmod(path, 0400) == 0 ? open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC) : -1;
    if (fd < 0)
        return 0;
    ssize_t size = read(fd, bytes, RESTIC_PIECE_BYTES + 1);
    close(fd);
    (void)unlink(path);
    return size > 0 ? (size_t)size : 0;
}
