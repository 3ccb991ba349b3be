// SPDX-License-Identifier: ISC
#include "cli/image/disk_folder.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/image/disk_choose.h"
#include "cli/image/disk_companion.h"
#include "cli/image/disk_snapshots.h"
#include "lib/input/text.h"
#include "lib/os/os_file.h"

struct search {
    struct disk_work *work;
    char path[PATH_MAX]; /* the current folder: empty, or with a slash at its end */
    bool descends;
    size_t entries, matches;
    struct disk_list disks;
    char found[PATH_MAX];       /* the last disk, or the last match of work->choice */
    struct ppn_failure failure; /* set if something that may be a disk is unreadable */
};

static bool is_disk(struct search *search, uint64_t size)
{
    struct disk_probe probe;
    struct disk_file file = {.size = size};
    file.fd = open(search->path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    (void)ppn_text_copy(file.name, sizeof(file.name), search->path);
    bool read = file.fd >= 0 && disk_probe(search->work, &file, &probe);
    if (!read && disk_name_is_like_disk(file.name))
        (void)ppn_fail(&search->failure, PPN_ERROR_IO, "cannot read %s: %s", file.name,
                       strerror(errno));
    os_close(&file.fd);
    /* A flat extent has the same content as a raw disk, but its descriptor is the file to
     * choose. */
    return read && disk_file_is_disk(&file, &probe) && !disk_name_is_snapshot(file.name) &&
           !(probe.kind == DISK_RAW && disk_name_ends(file.name, ".vmdk"));
}

static void search_folder(struct search *search);

static bool visit(void *context, const char *name)
{
    struct search *search = context;
    const char *choice = search->work->choice;
    size_t size = strlen(search->path);
    struct stat about;
    bool there = name[0] != '.' && ppn_text_copy(search->path + size, PATH_MAX - size - 1, name) &&
                 lstat(search->path, &about) == 0;
    if (there && S_ISDIR(about.st_mode) && search->descends) {
        search->descends = false;
        memcpy(search->path + size + strlen(name), "/", 2);
        search_folder(search);
        search->descends = true;
    } else if (there && S_ISREG(about.st_mode) && is_disk(search, (uint64_t)about.st_size)) {
        disk_list_add(&search->disks, search->path);
        if (choice == NULL || strcmp(choice, name) == 0 || strcmp(choice, search->path) == 0) {
            memcpy(search->found, search->path, PATH_MAX);
            search->matches++;
        }
    }
    search->path[size] = '\0';
    if (++search->entries > DISK_FOLDER_ENTRIES_MAX)
        (void)ppn_fail(&search->failure, PPN_ERROR_TOO_BIG, "it has more than %d files",
                       DISK_FOLDER_ENTRIES_MAX);
    return search->entries <= DISK_FOLDER_ENTRIES_MAX;
}

static void search_folder(struct search *search)
{
    char folder[PATH_MAX];
    (void)ppn_text_copy(folder, sizeof(folder), search->path[0] != '\0' ? search->path : ".");
    (void)!os_directory_each(folder, visit, search, &search->failure);
}

bool disk_folder_choose(struct disk_work *work, const char *folder, char path[static PATH_MAX])
{
    struct search search = {.work = work, .descends = true};
    (void)snprintf(search.path, PATH_MAX, "%s%s", folder, disk_name_ends(folder, "/") ? "" : "/");
    search_folder(&search);
    if (search.failure.code != PPN_OK)
        return DISK_FAIL(work, "%s; add the disk's own file", search.failure.text);
    if (search.disks.count == 0)
        return DISK_FAIL(work,
                         "it is a folder, and PPN finds no disk in it or in the folders right "
                         "below it; add the disk's own file");
    if (search.matches != 1) {
        disk_ask_for_choice(work, &search.disks);
        return false;
    }
    memcpy(path, search.found, PATH_MAX);
    work->choice = NULL;
    disk_report(work, "taking %s", path);
    return true;
}

static void list_named(struct ppn_slice text, struct disk_list *disks)
{
    char name[DISK_LINE_MAX + 1];
    for (struct ppn_slice value; (value = disk_companion_next_disk(&text)).size > 0;) {
        (void)input_copy(name, sizeof(name), value);
        if (!disk_name_is_snapshot(name) && strstr(disks->text, name) == NULL)
            disk_list_add(disks, name);
    }
}

bool disk_is_no_companion(struct disk_work *work, const struct disk_probe *probe)
{
    const char *name = work->file.name[0] != '\0' ? work->file.name : work->source;
    const struct disk_companion *companion = disk_companion_of(name, &probe->sample);
    struct search search = {.work = work};
    struct stat about;
    if (companion == NULL)
        return true;
    if (disk_name_is_snapshot(name)) /* the disk beside it has old data */
        return DISK_FAIL(work, "it is %s; %s", companion->what, companion->advice);
    /* Prefer the disks that the settings name, because a folder may hold those of other VMs. */
    list_named(probe->sample.head, &search.disks);
    if (search.disks.count > 0)
        return DISK_FAIL(work, "it is %s, not a disk. Add the disk that it names: %s",
                         companion->what, search.disks.text);
    if (work->path != NULL && lstat(work->path, &about) == 0 && S_ISREG(about.st_mode)) {
        const char *slash = strrchr(work->path, '/');
        (void)snprintf(search.path, PATH_MAX, "%.*s",
                       slash != NULL ? (int)(slash + 1 - work->path) : 0, work->path);
        search_folder(&search);
    }
    return DISK_FAIL(work, "it is %s, not a disk; %s%s%s", companion->what, companion->advice,
                     search.disks.count > 0 ? ". Disks beside it: " : "", search.disks.text);
}
