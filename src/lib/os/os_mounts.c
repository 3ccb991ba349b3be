// SPDX-License-Identifier: ISC
#include "lib/os/os_mounts.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/hash.h"
#include "lib/os/os_file.h"

/* The fifth field of a line is the mount point, in which white space and backslashes are octal
 * escapes. */
static bool is_above(const char *line, const char *path)
{
    const char *at = line;
    for (int field = 0; field < 4; field++) {
        at = strchr(at, ' ');
        if (at == NULL)
            return false;
        at++;
    }

    for (; *at != ' '; path++) {
        bool escaped = at[0] == '\\' && strspn(at + 1, "01234567") >= 3;
        int byte = escaped ? ((at[1] - '0') * 64) + ((at[2] - '0') * 8) + (at[3] - '0') : at[0];
        if (*path == '\0' || byte != *path)
            return false;
        at += escaped ? 4 : 1;
    }
    return *path == '\0' || *path == '/';
}

static bool has_type(const char *line, const char *prefix)
{
    const char *separator = strstr(line, " - ");
    return separator != NULL && strncmp(separator + 3, prefix, strlen(prefix)) == 0;
}

static bool has_local_type(const char *line)
{
    static const char *const types[] = {"ext",   "xfs ",   "btrfs ", "zfs ",     "f2fs ",
                                        "vfat ", "exfat ", "ntfs",   "fuseblk ", "tmpfs "};

    for (size_t i = 0; i < sizeof(types) / sizeof(types[0]); i++)
        if (has_type(line, types[i]))
            return true;
    return false;
}

/* The table lists a mount after the one that it covers. */
struct os_mounts os_mounts_above(const char *table, const char *path)
{
    FILE *file = fopen(table, "re");
    struct os_mounts mounts = {.is_local = file != NULL};
    char *line = NULL;
    size_t capacity = 0;
    bool is_automounted = false;
    if (file == NULL)
        return mounts;

    while (!is_automounted && getline(&line, &capacity, file) > 0) {
        if (!is_above(line, path))
            continue;
        mounts.digest += ppn_hash64((struct ppn_hash_key){}, ppn_slice(line, strlen(line)));
        mounts.fails_silently = has_type(line, "ext") || has_type(line, "xfs ");
        mounts.is_local = has_local_type(line);
        is_automounted = has_type(line, "autofs ");
    }
    free(line);
    (void)fclose(file);
    return mounts;
}

/* The kernel compares the mounts of a rename before it looks up the name. */
bool os_mounts_has_own(const char *folder)
{
    char from[OS_PATH_MAX], to[OS_PATH_MAX];

    return os_path_join(from, sizeof(from), folder, "../no-such-file") == PPN_OK &&
           os_path_join(to, sizeof(to), folder, "no-such-file") == PPN_OK &&
           rename(from, to) != 0 && errno == EXDEV;
}
