// SPDX-License-Identifier: ISC
#include "cli/image/disk_snapshots.h"

#include <fnmatch.h>

#include "lib/os/os_file.h"

#define VIRTUALBOX_FOLDER "Snapshots/"
#define VIRTUALBOX_FILE   VIRTUALBOX_FOLDER "{*}.v[dmh]*"
#define VMWARE_ENDING     "-0[0-9][0-9][0-9][0-9][0-9].vmdk"
#define FLAT_ENDING       "-flat.vmdk"

struct search {
    const char *disk;   /* the disk's file name, without its folder */
    const char *prefix; /* the subfolder being searched, relative to the disk's folder */
    char found[UNPACK_NAME_MAX + 1];
};

bool disk_name_is_snapshot(const char *path)
{
    return fnmatch("*" VIRTUALBOX_FILE, path, 0) == 0 || fnmatch("*" VMWARE_ENDING, path, 0) == 0 ||
           disk_name_ends(path, ".avhdx") || disk_name_ends(path, ".avhd");
}

static bool is_snapshot(const char *disk, const char *name)
{
    const char *dot = strrchr(disk, '.');
    size_t stem = dot != NULL ? (size_t)(dot - disk) : strlen(disk);
    if (disk_name_ends(disk, FLAT_ENDING))
        stem = strlen(disk) - strlen(FLAT_ENDING);
    if (fnmatch(VIRTUALBOX_FILE, name, FNM_PATHNAME) == 0)
        return true;
    return strncmp(name, disk, stem) == 0 &&
           (fnmatch(VMWARE_ENDING, name + stem, 0) == 0 ||
            fnmatch("_[0-9a-f]*-*-*-*-*.avhd*", name + stem, FNM_CASEFOLD) == 0);
}

static bool visit(void *context, const char *name)
{
    struct search *search = context;
    char path[sizeof(search->found)];
    (void)snprintf(path, sizeof(path), "%s%s", search->prefix, name);
    if (is_snapshot(search->disk, path))
        memcpy(search->found, path, sizeof(path));
    return search->found[0] == '\0';
}

/* A folder that is missing or cannot be listed is treated as having no snapshots. */
static void search_folder(struct search *search, const char *path, const char *prefix)
{
    char folder[PATH_MAX];
    (void)snprintf(folder, sizeof(folder), "%.*s%s.", (int)(search->disk - path), path, prefix);
    search->prefix = prefix;
    (void)!os_directory_each(folder, visit, search, NULL);
}

bool disk_check_no_snapshots(struct disk_work *work)
{
    const char *path = work->path != NULL ? work->path : work->file.name;
    const char *slash = strrchr(path, '/');
    struct search search = {.disk = slash != NULL ? slash + 1 : path, .prefix = ""};
    size_t folder = (size_t)(search.disk - path);
    if (work->path != NULL) {
        search_folder(&search, path, "");
        search_folder(&search, path, VIRTUALBOX_FOLDER);
    }
    for (size_t i = 0; work->archive != NULL && i < work->archive->count; i++) {
        const char *name = work->archive->at[i].name;
        if (strncmp(name, path, folder) == 0)
            (void)visit(&search, name + folder);
    }
    return search.found[0] == '\0' ||
           DISK_FAIL(work,
                     "its VM has a snapshot (%s), so this disk does not contain anything that was "
                     "written since. Export or clone the VM, and add the result. If you want the "
                     "old state, copy only this disk to another folder and add it from there",
                     search.found);
}
