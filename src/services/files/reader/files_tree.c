// SPDX-License-Identifier: ISC
/* Folders, entries and paths as the guest saw them. */

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <wctype.h>

#include "lib/base/text.h"
#include "services/files/reader/files_guest.h"

enum { LINKS_MAX = 40 }; /* in one path, as in Linux */

const char *files_fold(const char *name, char folded[static FILES_PATH_MAX])
{
    size_t size = 0;
    for (wchar_t letter; *name != '\0' && size + MB_CUR_MAX < FILES_PATH_MAX;) {
        int taken = mbtowc(&letter, name, strlen(name));
        int put = taken > 0 ? wctomb(folded + size, (wchar_t)towupper((wint_t)letter)) : 0;
        if (put <= 0)
            folded[size] = *name;
        name += put > 0 ? taken : 1;
        size += put > 0 ? (size_t)put : 1;
    }
    folded[size] = '\0';
    return folded;
}

void files_folder_free(struct files_folder *folder)
{
    files_free_list(folder->names);
    if (folder->stats != NULL)
        guestfs_free_statns_list(folder->stats);
}

static int by_name(const void *one, const void *other)
{
    return strcmp(*(char *const *)one, *(char *const *)other);
}

/* guestfs_ls would need the temporary folder, which is gone. */
static char **read_names(guestfs_h *g, const char *path)
{
    char file[sizeof("/dev/fd/-2147483648")], **names = NULL;
    int fd = memfd_create("names", MFD_CLOEXEC);
    FILE *list = fd >= 0 ? fdopen(fd, "r") : NULL;
    struct stat about;
    if (list == NULL)
        return NULL;
    (void)snprintf(file, sizeof(file), "/dev/fd/%d", fd);
    /* A name takes at least two bytes, with its NUL. */
    if (guestfs_ls0(g, path, file) == 0 && fstat(fd, &about) == 0)
        names = (char **)calloc((size_t)about.st_size / 2 + 2, sizeof(*names));
    size_t count = 0;
    for (size_t size = 0; names != NULL && getdelim(&names[count], &size, 0, list) > 1; size = 0)
        count++;
    if (names != NULL) {
        free(names[count]);
        names[count] = NULL;
        qsort((void *)names, count, sizeof(*names), by_name);
    }
    (void)fclose(list);
    return names;
}

bool files_folder_read(struct files_guest *guest, const char *path, const char *search,
                       struct files_folder *folder)
{
    char wanted[FILES_PATH_MAX], folded[FILES_PATH_MAX];
    size_t count = 0;
    *folder = (struct files_folder){.names = read_names(guest->g, path)};
    if (folder->names == NULL)
        return false;
    (void)files_fold(search != NULL ? search : "", wanted);
    for (char **name = folder->names; *name != NULL; name++) {
        char *one = *name;
        bool found = strstr(files_fold(one, folded), wanted) != NULL;
        *name = NULL;
        if (found && (search == NULL || count < FILES_LISTED_MAX) && strchr(one, '/') == NULL &&
            strcmp(one, "..") != 0) {
            folder->names[count++] = one;
        } else {
            folder->omitted += found;
            free(one);
        }
    }
    folder->stats = guestfs_lstatnslist(guest->g, path, folder->names);
    if (folder->stats == NULL || folder->stats->len != count)
        return false;
    folder->count = count;
    return true;
}

bool files_join(char path[static FILES_PATH_MAX], size_t end, const char *name)
{
    size_t at = end > 1 ? end : 0;
    return (size_t)snprintf(path + at, FILES_PATH_MAX - at, "/%s", name) < FILES_PATH_MAX - at;
}

struct files_entry files_examine(struct files_guest *guest, const char *path,
                                 const struct guestfs_statns *about)
{
    const struct files_volume *volume = files_volume_of(guest, path);
    struct files_entry entry = {.about = *about};
    if (volume->bind && strcmp(volume->path, path) == 0) {
        entry.about.st_mode = S_IFLNK | ACCESSPERMS;
        entry.target = strdup(volume->device);
    } else if (S_ISLNK(about->st_mode)) {
        entry.target = guestfs_readlink(guest->g, path);
    }
    if (volume->failure.code != PPN_OK)
        entry.problem = FILES_VOLUME;
    else if (about->st_ino == -1 || (S_ISLNK(entry.about.st_mode) && entry.target == NULL))
        entry.problem = FILES_DAMAGED;
    else if (volume->ntfs && entry.target != NULL)
        entry.problem = files_ntfs_check_link(guest, path, entry.target);
    else if (volume->ntfs && S_ISDIR(about->st_mode) && (about->st_mode & S_ISVTX))
        entry.problem = FILES_CLOUD; /* see src/services/files/ntfs/plugin.c */
    else if (volume->ntfs && (S_ISFIFO(about->st_mode) || S_ISSOCK(about->st_mode)))
        /* ntfs-3g mistakes such a file for an Interix special file. */
        entry.problem = FILES_SYSTEM;
    return entry;
}

/* Windows ignores case. guestfs_case_sensitive_path does so only for ASCII. */
static struct guestfs_statns *look_up(struct files_guest *guest, char path[static FILES_PATH_MAX],
                                      const char *name)
{
    char wanted[FILES_PATH_MAX], folded[FILES_PATH_MAX], folder[FILES_PATH_MAX];
    size_t end = strlen(path);
    memcpy(folder, path, end + 1);
    struct guestfs_statns *about =
        files_join(path, end, name) ? guestfs_lstatns(guest->g, path) : NULL;
    if (about != NULL || guestfs_last_errno(guest->g) != ENOENT ||
        !files_volume_of(guest, folder)->ntfs)
        return about;
    char **names = read_names(guest->g, folder);
    (void)files_fold(name, wanted);
    for (char **one = names; about == NULL && one != NULL && *one != NULL; one++) {
        if (strcmp(files_fold(*one, folded), wanted) == 0 && files_join(path, end, *one))
            about = guestfs_lstatns(guest->g, path);
    }
    files_free_list(names);
    return about;
}

/* It calls itself for the target of each link. */
// NOLINTNEXTLINE(misc-no-recursion)
enum ppn_error files_resolve(struct files_guest *guest, const char *typed, char *rest,
                             char path[static FILES_PATH_MAX], unsigned *links)
{
    enum ppn_error error = PPN_OK;
    if (rest[0] == '/')
        (void)files_join(path, 0, "");
    for (const char *name; error == PPN_OK && (name = strsep(&rest, "/")) != NULL;) {
        size_t end = strlen(path), slash = (size_t)(strrchr(path, '/') - path);
        if (strcmp(name, "..") == 0)
            path[slash > 0 ? slash : 1] = '\0';
        if (ppn_text_after("..", name) != NULL) /* "", "." or ".." */
            continue;
        struct guestfs_statns *about = look_up(guest, path, name);
        if (about == NULL && guest->windows && strcmp(name + 1, ":") == 0 && name[0] != 'C')
            return ppn_fail(&guest->failure, PPN_ERROR_NOT_FOUND,
                            "%.120s is on the drive %s. List /: each other drive is a folder there "
                            "whose name begins with @",
                            typed, name);
        if (about == NULL)
            return files_fail(guest, typed);
        struct files_entry entry = files_examine(guest, path, about);
        guestfs_free_statns(about);
        if (entry.problem == FILES_VOLUME) {
            guest->failure = files_volume_of(guest, path)->failure;
            error = guest->failure.code;
        } else if (entry.problem != FILES_INTACT && !S_ISDIR(entry.about.st_mode)) {
            error = files_refuse(guest, typed, entry.problem);
        } else if (entry.target != NULL) {
            path[end] = '\0';
            error = ++*links > LINKS_MAX ? ppn_fail(&guest->failure, PPN_ERROR_INVALID,
                                                    "%.150s: %s", typed, strerror(ELOOP))
                                         : files_resolve(guest, typed, entry.target, path, links);
        }
        free(entry.target);
    }
    return error;
}
