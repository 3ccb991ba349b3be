// SPDX-License-Identifier: ISC
#include "lib/host/swap.h"

#include <errno.h>
#include <stdckdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/name.h"
#include "lib/base/text.h"
#include "lib/host/host_read.h"

enum { LAYERS_MAX = 8, SYS_PATH_MAX = 512, FULL_PATH_MAX = 2048 };

static bool is_octal(const char *text)
{
    return text[0] >= '0' && text[0] <= '3' && text[1] >= '0' && text[1] <= '7' && text[2] >= '0' &&
           text[2] <= '7';
}

/* Reads the next word of a line. The kernel writes a blank in a path as \040. */
static bool take_word(const char **at, char word[static HOST_SWAP_PATH_MAX])
{
    const char *c = *at + strspn(*at, " \t");
    size_t size = 0;
    bool fits = true;
    for (; *c != '\0' && strchr(" \t\n", *c) == NULL; c++) {
        char letter = *c;
        if (letter == '\\' && is_octal(c + 1)) {
            letter = (char)(((c[1] - '0') * 64) + ((c[2] - '0') * 8) + (c[3] - '0'));
            c += 3;
        }
        fits = fits && letter != '\0' && size + 1 < HOST_SWAP_PATH_MAX;
        if (fits)
            word[size++] = letter;
    }
    word[size] = '\0';
    *at = c;
    return fits && size > 0;
}

static bool parse_area(const char *line, struct host_swap *area)
{
    char type[HOST_SWAP_PATH_MAX];
    char size[HOST_SWAP_PATH_MAX];
    char used[HOST_SWAP_PATH_MAX];
    uint64_t used_kib = 0;
    if (!take_word(&line, area->path) || !take_word(&line, type) || !take_word(&line, size) ||
        !take_word(&line, used) || !host_number(used, &used_kib))
        return false;
    area->file = strcmp(type, "file") == 0;
    return area->path[0] == '/' && (area->file || strcmp(type, "partition") == 0) &&
           !ckd_mul(&area->used_bytes, used_kib, 1024U);
}

bool host_swaps_parse(const char *text, struct host_swaps *swaps)
{
    swaps->count = 0;
    if (text[0] != '\0' && !ppn_begins(text, "Filename"))
        return false;
    for (const char *end = strchr(text, '\n'); end != NULL && end[1] != '\0';
         end = strchr(end + 1, '\n')) {
        if (swaps->count == HOST_SWAPS_MAX || !parse_area(end + 1, &swaps->areas[swaps->count]))
            return false;
        swaps->count++;
    }
    return true;
}

static bool read_attribute(const char *root, const char *device, const char *name,
                           char value[static HOST_SWAP_PATH_MAX])
{
    char path[SYS_PATH_MAX];
    char text[HOST_TEXT_MAX];
    int size = snprintf(path, sizeof(path), "%s/%s", device, name);
    return size > 0 && size < SYS_PATH_MAX && host_read(root, path, text) &&
           ppn_text_copy(value, HOST_SWAP_PATH_MAX, text);
}

/* Finds the folder in /sys for a device by name alone, since the systemd unit may hide /dev. */
static void folder_of(const char *root, const char *path, char device[static SYS_PATH_MAX])
{
    const char *slash = strrchr(path, '/');
    const char *name = slash != NULL ? slash + 1 : path;
    if (ppn_begins(path, "/dev/mapper/")) {
        struct host_names all;
        char mapped[HOST_SWAP_PATH_MAX];
        host_list(root, "/sys/block", &all);
        for (uint32_t i = 0; i < all.count; i++) {
            snprintf(device, SYS_PATH_MAX, "/sys/class/block/%s", all.names[i]);
            if (read_attribute(root, device, "dm/name", mapped) && strcmp(mapped, name) == 0)
                return;
        }
    }
    snprintf(device, SYS_PATH_MAX, "/sys/class/block/%.*s", HOST_SWAP_PATH_MAX, name);
}

static bool is_below(const char *path, const char *folder)
{
    size_t size = strlen(folder);
    return strcmp(folder, "/") == 0 || (strncmp(path, folder, size) == 0 && path[size] == '/');
}

/* Handles one line of mountinfo. `best` is the length of the longest mount point found so far. */
static void consider_mount(const char *root, const char *line, const char *file, size_t *best,
                           char device[static SYS_PATH_MAX])
{
    char word[HOST_SWAP_PATH_MAX];
    char number[HOST_SWAP_PATH_MAX];
    const char *tail = strstr(line, " - ");
    for (int i = 0; i < 5; i++)
        if (!take_word(&line, i == 2 ? number : word) && i == 4)
            return;
    if (tail == NULL || !is_below(file, word) || strlen(word) < *best)
        return;
    *best = strlen(word);
    snprintf(device, SYS_PATH_MAX, "/sys/dev/block/%s", number);
    /* btrfs reports virtual device numbers, so use the name. A btrfs file system with a swap file
     * has only one device. */
    tail += strlen(" - ");
    if (take_word(&tail, word) && strcmp(word, "btrfs") == 0 && take_word(&tail, word))
        folder_of(root, word, device);
}

/* Finds the device that holds a file. PID 1 sees the mounts as they were at swapon. */
static bool device_under(const char *root, const char *file, char device[static SYS_PATH_MAX])
{
    static const char *const lists[] = {"/proc/1/mountinfo", "/proc/self/mountinfo"};
    size_t best = 0;
    for (size_t i = 0; i < sizeof(lists) / sizeof(*lists) && best == 0; i++) {
        char path[FULL_PATH_MAX];
        snprintf(path, sizeof(path), "%s%s", root, lists[i]);
        FILE *mounts = fopen(path, "re");
        if (mounts == NULL)
            continue;
        char *line = NULL;
        size_t capacity = 0;
        while (getline(&line, &capacity, mounts) > 0)
            consider_mount(root, line, file, &best, device);
        free(line);
        fclose(mounts);
    }
    return best > 0;
}

/* cryptsetup also creates devices that only verify data, such as CRYPT-VERITY and
 * CRYPT-INTEGRITY. */
static bool encrypts(const char *uuid)
{
    return ppn_begins(uuid, "CRYPT-LUKS") || ppn_begins(uuid, "CRYPT-PLAIN-") ||
           ppn_begins(uuid, "CRYPT-TCRYPT-") || ppn_begins(uuid, "CRYPT-BITLK-");
}

// NOLINTNEXTLINE(misc-no-recursion): LAYERS_MAX bounds it
static bool is_safe(const char *root, const char *device, uint32_t layer)
{
    char value[HOST_SWAP_PATH_MAX];
    char below[SYS_PATH_MAX];
    if (layer == LAYERS_MAX)
        return false;
    if (read_attribute(root, device, "dm/uuid", value) && encrypts(value))
        return true;
    if (read_attribute(root, device, "comp_algorithm", value)) { /* zram */
        if (!read_attribute(root, device, "backing_dev", value) || strcmp(value, "none") == 0)
            return true;
        folder_of(root, value, below);
        return is_safe(root, below, layer + 1);
    }
    if (read_attribute(root, device, "loop/backing_file", value))
        return device_under(root, value, below) && is_safe(root, below, layer + 1);
    struct host_names slaves;
    bool partition = read_attribute(root, device, "partition", value);
    int size = snprintf(below, sizeof(below), "%s%s/slaves", device, partition ? "/.." : "");
    if (size < 0 || size >= SYS_PATH_MAX)
        return false;
    host_list(root, below, &slaves);
    for (uint32_t i = 0; i < slaves.count; i++) {
        folder_of(root, slaves.names[i], below);
        if (!is_safe(root, below, layer + 1))
            return false;
    }
    return slaves.count > 0 && slaves.count < HOST_ENTRIES_MAX;
}

static bool area_is_safe(const char *root, const struct host_swap *area)
{
    char device[SYS_PATH_MAX];
    if (!area->file)
        folder_of(root, area->path, device);
    else if (!device_under(root, area->path, device))
        return false;
    return is_safe(root, device, 0);
}

/* Whether the kernel was built without swap: /proc is mounted, but has no file "swaps". */
static bool cannot_swap(const char *root)
{
    char path[FULL_PATH_MAX];
    snprintf(path, sizeof(path), "%s/proc/swaps", root);
    if (access(path, F_OK) == 0 || errno != ENOENT)
        return false;
    snprintf(path, sizeof(path), "%s/proc/meminfo", root);
    return access(path, F_OK) == 0;
}

bool host_swaps_unencrypted(const char *root, struct host_swaps *clear)
{
    char text[HOST_TEXT_MAX];
    uint32_t kept = 0;
    clear->count = 0;
    if (!host_read(root, "/proc/swaps", text))
        return cannot_swap(root);
    if (!host_swaps_parse(text, clear))
        return false;
    for (uint32_t i = 0; i < clear->count; i++)
        if (!area_is_safe(root, &clear->areas[i]))
            clear->areas[kept++] = clear->areas[i];
    clear->count = kept;
    return true;
}

bool host_has_unencrypted_swap(const char *root)
{
    struct host_swaps clear;
    return !host_swaps_unencrypted(root, &clear) || clear.count > 0;
}
