// SPDX-License-Identifier: ISC
#include "cli/image/disk_text.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "lib/image/image_format.h"
#include "lib/input/text.h"

#define BLANKS      " \t"
#define SECTORS_MAX (IMAGE_VIRTUAL_MAX / IMAGE_SECTOR)

static const char *const disk_endings[] = {".qcow2", ".qcow", ".raw",  ".img", ".vmdk", ".vhd",
                                           ".vhdx",  ".vpc",  ".vdi",  ".ova", ".tar",  ".tgz",
                                           ".txz",   ".tbz2", ".tzst", ".zip", NULL};
static const char *const compression_endings[] = {".gz",  ".gzip", ".xz",    ".zst", ".zstd",
                                                  ".bz2", ".bz",   ".bzip2", NULL};

/* Reads the next line that is not blank, without the blanks around it. A long line is truncated. */
static bool next_line(struct ppn_slice *text, char line[static DISK_LINE_MAX + 1])
{
    const uint8_t *at = input_skip_mark(*text).data, *end = text->data + text->size;
    while (at < end && (isspace(*at) || *at == '\0'))
        at++;
    size_t size = 0;
    for (; at < end && *at != '\n' && *at != '\r'; at++) {
        if (size < DISK_LINE_MAX)
            line[size++] = (char)*at;
    }
    while (size > 0 && isspace((unsigned char)line[size - 1]))
        size--;
    line[size] = '\0';
    *text = ppn_slice(at, (size_t)(end - at));
    return size > 0;
}

/* Skips the word, and the blanks after it. */
static bool take(const char **at, const char *word)
{
    size_t size = strlen(word);
    if (strncasecmp(*at, word, size) != 0)
        return false;
    *at += size + strspn(*at + size, BLANKS);
    return true;
}

static bool take_number(const char **at, uint64_t *number)
{
    char *end;
    if (!isdigit((unsigned char)**at))
        return false;
    *number = strtoull(*at, &end, 10);
    *at = end + strspn(end, BLANKS);
    return true;
}

struct ppn_slice disk_text_start(struct ppn_slice head, char start[static DISK_TEXT_START_MAX + 1])
{
    struct ppn_writer writer = ppn_writer(start, DISK_TEXT_START_MAX);
    size_t most = DISK_TEXT_START_MAX / INPUT_TEXT_GROWTH;
    /* The limit may cut a character, and the text before it is enough. */
    (void)input_text(ppn_slice(head.data, head.size < most ? head.size : most), &writer, NULL);
    start[writer.size] = '\0';
    return input_string(start);
}

/* Returns the number of the Windows code page with this name of VMware's, or 0. Other encodings
 * do not count, so that an untrusted file cannot choose among all of iconv's converters. */
static uint64_t code_page_named(const char *name)
{
    uint64_t page = 0;
    if (!take(&name, "windows-") || !take_number(&name, &page))
        return take(&name, "Shift_JIS") ? 932
               : take(&name, "GBK")     ? 936
               : take(&name, "Big5")    ? 950
                                        : 0;
    bool asian = page == 874 || page == 932 || page == 936 || page == 949 || page == 950;
    return asian || (page >= 1250 && page <= 1258) ? page : 0;
}

unsigned disk_vmdk_code_page(struct ppn_slice text)
{
    char line[DISK_LINE_MAX + 1];
    while (next_line(&text, line)) {
        const char *at = line + (line[0] == '.');
        if (take(&at, "encoding") && take(&at, "="))
            return (unsigned)code_page_named(at + (at[0] == '"'));
    }
    return 0;
}

enum ppn_error disk_vmdk_check_standalone(struct ppn_slice text, struct ppn_failure *failure)
{
    char line[DISK_LINE_MAX + 1];
    while (next_line(&text, line)) {
        const char *at = line;
        if (take(&at, "encryption."))
            return ppn_fail(failure, PPN_ERROR_REFUSED,
                            "it is encrypted; export it from VMware without encryption");
        if (take(&at, "parentFileNameHint") ||
            (take(&at, "parentCID") && strcasestr(at, "ffffffff") == NULL))
            return ppn_fail(failure, PPN_ERROR_REFUSED, DISK_NEEDS_PARENT);
    }
    return PPN_OK;
}

/* What follows the access word: SECTORS TYPE "NAME" [OFFSET] */
static enum ppn_error read_extent(const char *line, const char *at, struct disk_extent *extent,
                                  struct ppn_failure *failure)
{
    *extent = (struct disk_extent){0};
    bool good = take_number(&at, &extent->sectors) && extent->sectors > 0;
    extent->sparse = take(&at, "SPARSE");
    good = good && (extent->sparse || take(&at, "FLAT") || take(&at, "VMFS")) && *at == '"';
    const char *name = at + good, *end = strchr(name, '"');
    good = good && end != NULL && end - name <= DISK_FILE_NAME_MAX;
    if (good) {
        memcpy(extent->name, name, (size_t)(end - name));
        at = end + 1 + strspn(end + 1, BLANKS);
        good = *at == '\0' || (take_number(&at, &extent->offset) && *at == '\0');
    }
    if (!good || extent->sectors > SECTORS_MAX || extent->offset > SECTORS_MAX - extent->sectors)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "PPN cannot read its extent '%.100s'; export the disk again as one file",
                        line);
    /* Only these extensions are accepted, so that an untrusted descriptor cannot read arbitrary
     * private files. */
    if (strpbrk(extent->name, "/\\") != NULL ||
        !(disk_name_ends(extent->name, ".vmdk") || disk_name_ends(extent->name, ".img") ||
          disk_name_ends(extent->name, ".raw")))
        return ppn_fail(failure, PPN_ERROR_REFUSED,
                        "it names \"%.100s\" as its extent, which is refused: PPN reads only "
                        ".vmdk, .img and .raw files in the same folder; export the disk as one "
                        "file",
                        extent->name);
    return PPN_OK;
}

enum ppn_error disk_vmdk_extents(struct ppn_slice text, struct disk_extents *extents,
                                 struct ppn_failure *failure)
{
    char line[DISK_LINE_MAX + 1];
    enum ppn_error error = disk_vmdk_check_standalone(text, failure);
    extents->count = 0;
    while (error == PPN_OK && next_line(&text, line)) {
        const char *at = line;
        if (!take(&at, "RW") && !take(&at, "RDONLY") && !take(&at, "NOACCESS"))
            continue;
        if (extents->count == DISK_EXTENTS_MAX)
            return ppn_fail(failure, PPN_ERROR_TOO_BIG,
                            "it is over the limit of %d extents; export the disk as one file",
                            DISK_EXTENTS_MAX);
        error = read_extent(line, at, &extents->at[extents->count], failure);
        extents->count += error == PPN_OK;
    }
    if (error == PPN_OK && extents->count == 0)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "it is a VMDK descriptor without extents, so it may be cut off; copy it "
                        "again");
    return error;
}

enum ppn_error disk_manifest_next(struct ppn_slice *text, struct disk_digest *digest,
                                  struct ppn_failure *failure)
{
    char line[DISK_LINE_MAX + 1];
    if (!next_line(text, line))
        return PPN_ERROR_NOT_FOUND;
    const char *at = line, *close = strrchr(line, ')');
    size_t digits = take(&at, "SHA1")                              ? 40
                    : take(&at, "SHA256") || take(&at, "SHA2-256") ? 64
                    : take(&at, "SHA512") || take(&at, "SHA2-512") ? 128
                                                                   : 0;
    const char *hex = close != NULL ? close + 1 + strspn(close + 1, BLANKS "=") : "";
    if (digits == 0 || *at != '(' || close == NULL || strlen(hex) != digits ||
        strspn(hex, "0123456789abcdefABCDEF") != digits)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "its manifest is damaged at '%.80s'; download or export it again", line);
    (void)snprintf(digest->name, sizeof(digest->name), "%.*s", (int)(close - at - 1), at + 1);
    memcpy(digest->hex, hex, digits + 1);
    return PPN_OK;
}

/* Returns the length of name[0..size) without its ending, if that is one of `endings`. */
static size_t without(const char *name, size_t size, const char *const *endings)
{
    for (; *endings != NULL; endings++) {
        size_t ending = strlen(*endings);
        if (size >= ending && strncasecmp(name + size - ending, *endings, ending) == 0)
            return size - ending;
    }
    return size;
}

bool disk_name_ends(const char *name, const char *ending)
{
    size_t size = strlen(name);
    return without(name, size, (const char *const[]){ending, NULL}) < size;
}

bool disk_name_is_like_disk(const char *name)
{
    size_t size = without(name, strlen(name), compression_endings);
    return without(name, size, disk_endings) < size;
}

bool disk_default_name(const char *path, char name[static PPN_NAME_MAX + 1])
{
    const char *slash = strrchr(path, '/'), *file = slash != NULL ? slash + 1 : path;
    size_t size = strlen(file), before, used = 0;
    do {
        before = size;
        size = without(file, without(file, size, compression_endings), disk_endings);
    } while (size < before);
    for (size_t i = 0; i < size && used < PPN_NAME_MAX; i++) {
        int letter = tolower((unsigned char)file[i]);
        if (letter < 128 && isalnum(letter))
            name[used++] = (char)letter;
        else if (used > 0 && isalnum((unsigned char)name[used - 1]))
            name[used++] = letter == '.' ? '.' : '-';
    }
    if (used > 0 && !isalnum((unsigned char)name[used - 1]))
        used--;
    name[used] = '\0';
    return used > 0;
}
