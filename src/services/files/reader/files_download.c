// SPDX-License-Identifier: ISC
/* A folder's archive is written here instead of by libguestfs's tar, so that it contains only
 * files, folders and symbolic links, and no name that leads outside it. */

#include <archive.h>
#include <archive_entry.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/input/file_name.h"
#include "services/files/reader/files_guest.h"

enum { READ_BYTES = 1024 * 1024 };

struct walk {
    struct files_guest *guest;
    struct archive *archive; /* NULL if the walk only looks for problems */
    bool zip;
    json_t *named;            /* receives the problems; may be NULL */
    size_t problems, allowed; /* the request fails if `problems` exceeds `allowed` */
    const char *top;
    /* The paths in the guest and in the archive. They grow and shrink in place, which bounds the
     * depth. */
    char path[FILES_PATH_MAX], name[FILES_PATH_MAX];
};

static void report(struct walk *walk, enum files_problem problem)
{
    struct files_guest *guest = walk->guest;
    char path[FILES_VOLUME_NAME + FILES_PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s%s", guest->alone != NULL ? guest->alone->path : "",
                   walk->path);
    if (++walk->problems > walk->allowed && guest->failure.code == PPN_OK)
        (void)files_refuse(guest, path, problem);
    if (walk->named != NULL && walk->problems <= FILES_UNREADABLE_MAX)
        (void)json_array_append_new(
            walk->named, files_with_problem(json_pack("{s:o}", "path", files_text(path)), problem));
}

/* An answer that is cut off cannot carry an error message. So the file is remembered, and the next
 * walk reports it. */
static void send_file(struct walk *walk, int64_t size)
{
    struct files_guest *guest = walk->guest;
    for (int64_t offset = 0; offset < size;) {
        size_t got = 0;
        char *bytes = guestfs_pread(guest->g, walk->path, READ_BYTES, offset, &got);
        bool sent = bytes != NULL && got > 0;
        if (sent && walk->archive == NULL)
            files_send(FILES_DATA, bytes, got);
        else if (sent && guest->failure.code == PPN_OK)
            sent = archive_write_data(walk->archive, bytes, got) >= 0;
        free(bytes);
        files_send(FILES_DATA, "", 0);
        if (!sent) {
            enum files_problem problem =
                guestfs_last_errno(guest->g) == EACCES ? FILES_ENCRYPTED : FILES_DAMAGED;
            json_t *failed = files_volume_of(guest, walk->path)->failed;
            if (json_object_size(failed) < FILES_UNREADABLE_MAX)
                (void)json_object_set_new_nocheck(failed, walk->path, json_integer(problem));
            walk->allowed = 0;
            report(walk, problem);
            return;
        }
        offset += (int64_t)got;
    }
}

/* A junction is always absolute, and so is a bind mount. In the archive they are made to point to
 * the copied files. */
static const char *link_in_copy(const struct walk *walk, const char *target,
                                char relative[static FILES_TEXT_MAX])
{
    const struct files_volume *volume = files_volume_of(walk->guest, walk->path);
    if (target == NULL || !(volume->ntfs || volume->bind) || !files_is_within(target, walk->top))
        return target;
    char *end = relative;
    for (const char *at = walk->name; (at = strchr(at + 1, '/')) != NULL;)
        end = stpcpy(end, "../");
    target += strnlen(target, strlen(walk->top));
    target += *target == '/';
    (void)snprintf(end, FILES_PATH_MAX, "%s", *target != '\0' ? target : ".");
    return relative;
}

static void archive_failed(const struct walk *walk)
{
    if (walk->guest->failure.code == PPN_OK)
        (void)ppn_fail(&walk->guest->failure, PPN_ERROR_IO, "%.120s cannot be added to an archive",
                       walk->path);
}

/* After a failure the other files are still read, so that all bad ones are known afterwards. */
static void send_entry(struct walk *walk, const struct guestfs_statns *about, const char *target)
{
    static char relative[FILES_TEXT_MAX];
    int64_t size = S_ISREG(about->st_mode) ? about->st_size : 0;
    struct archive_entry *entry = walk->guest->failure.code == PPN_OK ? archive_entry_new() : NULL;
    if (entry != NULL) {
        archive_entry_copy_pathname(entry, walk->name + 1);
        archive_entry_copy_symlink(entry, link_in_copy(walk, target, relative));
        archive_entry_set_mode(entry, (mode_t)(about->st_mode & (S_IFMT | ACCESSPERMS)));
        archive_entry_set_size(entry, size);
        archive_entry_set_mtime(entry, about->st_mtime_sec % FILES_TIME_MAX_S, 0);
    }
    if (entry == NULL || archive_write_header(walk->archive, entry) < ARCHIVE_WARN)
        archive_failed(walk);
    archive_entry_free(entry);
    send_file(walk, size);
}

/* A ZIP file is for Windows, which forbids some names and ignores case. `owners` has the index of
 * the entry for each folded name. An entry whose name needs no change has priority for that
 * name. */
static bool join_for_windows(struct walk *walk, size_t end, char **names, size_t index,
                             json_t *owners)
{
    static char text[FILES_PATH_MAX], folded[FILES_PATH_MAX];
    for (json_int_t i = 0; index == 0 && names[i] != NULL; i++) {
        if (json_object_get(owners, files_fold(names[i], folded)) == NULL)
            (void)json_object_set_new_nocheck(owners, folded, json_integer(i));
    }
    for (unsigned number = 1; input_file_name_for_windows(names[index], number, text, sizeof(text));
         number++) {
        const json_t *owner = json_object_get(owners, files_fold(text, folded));
        if (owner == NULL || json_integer_value(owner) == (json_int_t)index)
            return json_object_set_new_nocheck(owners, folded, json_integer(-1)) == 0 &&
                   files_join(walk->name, end, text);
    }
    return false;
}

/* Returns true if the entry is a folder to descend into. */
static bool visit(struct walk *walk, const struct guestfs_statns *about)
{
    struct files_entry entry = files_examine(walk->guest, walk->path, about);
    const json_t *failed =
        json_object_get(files_volume_of(walk->guest, walk->path)->failed, walk->path);
    enum files_problem problem =
        failed != NULL ? (enum files_problem)json_integer_value(failed) : entry.problem;
    bool folder = S_ISDIR(entry.about.st_mode) && problem != FILES_VOLUME;
    if (problem != FILES_INTACT)
        report(walk, problem);
    if (walk->archive != NULL && walk->name[1] != '\0' &&
        (folder || (problem == FILES_INTACT && (S_ISREG(about->st_mode) || entry.target != NULL))))
        send_entry(walk, &entry.about, entry.target);
    free(entry.target);
    return folder;
}

// NOLINTNEXTLINE(misc-no-recursion)
static void walk_tree(struct walk *walk, const struct guestfs_statns *about)
{
    struct files_folder folder;
    size_t end = strlen(walk->path), name_end = strlen(walk->name);
    if (!visit(walk, about))
        return;
    files_send(FILES_DATA, "", 0);
    if (!files_folder_read(walk->guest, walk->path, NULL, &folder) || folder.omitted > 0)
        report(walk, FILES_DAMAGED);
    json_t *owners = json_object();
    for (size_t i = 0; i < folder.count; i++) {
        bool fits = walk->zip ? join_for_windows(walk, name_end, folder.names, i, owners)
                              : files_join(walk->name, name_end, folder.names[i]);
        if (files_join(walk->path, end, folder.names[i]) && fits)
            walk_tree(walk, &folder.stats->val[i]);
        else
            report(walk, FILES_TOO_LONG);
    }
    walk->path[end] = walk->name[name_end] = '\0';
    json_decref(owners);
    files_folder_free(&folder);
}

size_t files_check(struct files_guest *guest, const char *path, const struct guestfs_statns *about,
                   json_t *named)
{
    struct walk walk = {guest, .named = named, .allowed = SIZE_MAX, .name = "/"};
    (void)files_join(walk.path, 0, path + 1);
    walk_tree(&walk, about);
    return walk.problems;
}

static la_ssize_t on_archive(struct archive *, void *context, const void *bytes, size_t size)
{
    const struct files_guest *guest = context;
    /* an archive with missing files must not get its end marker */
    if (guest->failure.code == PPN_OK)
        files_send(FILES_DATA, bytes, size);
    return (la_ssize_t)size;
}

enum ppn_error files_download(struct files_guest *guest, const struct files_request *request,
                              const char *path, const char *name,
                              const struct guestfs_statns *about)
{
    struct walk walk = {guest, .zip = request->verb == FILES_DOWNLOAD_ZIP, .allowed = request->skip,
                        .top = path};
    (void)files_join(walk.path, 0, path + 1);
    if (!files_join(walk.name, 0, name))
        return files_refuse(guest, path, FILES_TOO_LONG);
    if (S_ISREG(about->st_mode) && name[0] == '\0') {
        send_file(&walk, about->st_size);
        return guest->failure.code;
    }
    /* This finds most problems before the first byte, while the answer can still be an error. */
    walk_tree(&walk, about);
    if (guest->failure.code != PPN_OK)
        return guest->failure.code;
    struct archive *archive = walk.archive = archive_write_new();
    bool open =
        archive != NULL &&
        archive_write_set_format_by_name(archive, walk.zip ? "zip" : "gnutar") == ARCHIVE_OK &&
        archive_write_set_bytes_in_last_block(archive, 1) == ARCHIVE_OK &&
        archive_write_open(archive, guest, NULL, on_archive, NULL) == ARCHIVE_OK;
    walk.problems = 0;
    if (open)
        walk_tree(&walk, about);
    if (archive_write_free(archive) != ARCHIVE_OK || !open)
        archive_failed(&walk);
    return guest->failure.code;
}
