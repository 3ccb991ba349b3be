// SPDX-License-Identifier: ISC
/* Listings and downloads. The archive of a folder is written here, and not by the tar of libguestfs:
 * so it has only files, folders and symbolic links, and no name that leads out of it. */

#include <archive.h>
#include <archive_entry.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include "files/reader/files_guest.h"
#include "input/file_name.h"

enum { READ_BYTES = 1024 * 1024, TEXT_MAX = FILES_PATH_MAX * INPUT_FILE_NAME_GROWTH };
enum { PERMISSIONS = 0777 };
#define TIME_MAX_S (INT64_C(1) << 40)

/* The entries of a folder, sorted by name. An entry that cannot be read has a negative st_ino. */
struct folder {
    char **names;
    struct guestfs_statns_list *stats;
    size_t count, omitted; /* `count` is 0 after a failure */
};

static void free_folder(struct folder *folder)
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

static enum ppn_error read_folder(struct files_guest *guest, const char *path, size_t most,
                                  struct folder *folder)
{
    size_t count = 0;
    *folder = (struct folder){.names = read_names(guest->g, path)};
    if (folder->names == NULL)
        return files_fail(guest, path);
    for (char **name = folder->names; *name != NULL; name++) {
        char *one = *name;
        *name = NULL;
        if (count < most && strchr(one, '/') == NULL && strcmp(one, "..") != 0) {
            folder->names[count++] = one;
        } else {
            folder->omitted++;
            free(one);
        }
    }
    folder->stats = guestfs_lstatnslist(guest->g, path, folder->names);
    if (folder->stats == NULL || folder->stats->len != count)
        return files_fail(guest, path);
    folder->count = count;
    return PPN_OK;
}

/* ---- listing ---- */

static json_t *text_of(const char *name)
{
    char text[TEXT_MAX];
    return name != NULL && input_file_name_escape(name, text, sizeof(text)) ? json_string(text)
                                                                            : NULL;
}

static json_t *describe(const char *name, const struct guestfs_statns *about, const char *target)
{
    const char *type = about->st_ino == -1       ? "damaged"
                       : S_ISDIR(about->st_mode) ? "folder"
                       : S_ISREG(about->st_mode) ? "file"
                       : S_ISLNK(about->st_mode) ? "link"
                                                 : "other";
    return json_pack("{s:o, s:s, s:I, s:I, s:i, s:o*}", "name", text_of(name), "type", type,
                     "size_bytes", (json_int_t)(S_ISREG(about->st_mode) ? about->st_size : 0),
                     "modified_unix_ms", (json_int_t)(about->st_mtime_sec % TIME_MAX_S * 1000),
                     "mode", (int)(about->st_mode & PERMISSIONS), "target", text_of(target));
}

static enum ppn_error list_folder(struct files_guest *guest, const char *path, json_t *answer)
{
    struct folder folder;
    enum ppn_error error = read_folder(guest, path, FILES_LISTED_MAX, &folder);
    char **targets = error == PPN_OK ? guestfs_readlinklist(guest->g, path, folder.names) : NULL;
    char **target = targets;
    for (size_t i = 0; error == PPN_OK && i < folder.count; i++) {
        const char *link = target != NULL && *target != NULL ? *target++ : "";
        (void)json_array_append_new(
            json_object_get(answer, "files"),
            describe(folder.names[i], &folder.stats->val[i], link[0] != '\0' ? link : NULL));
    }
    (void)json_object_set_new(answer, "omitted", json_integer((json_int_t)folder.omitted));
    files_free_list(targets);
    free_folder(&folder);
    return error;
}

static const struct guestfs_statns bare_folder = {.st_mode = S_IFDIR | 0755};

/* `inner` is NULL for a root that has only volumes. */
static enum ppn_error list(struct files_guest *guest, const char *path, const char *inner,
                           const struct guestfs_statns *about)
{
    json_t *answer = describe(strrchr(path, '/') + 1, about, NULL);
    enum ppn_error error = PPN_OK;
    (void)json_object_set_new(answer, "schema", json_integer(1));
    if (S_ISDIR(about->st_mode))
        (void)json_object_set_new(answer, "files", json_array());
    for (unsigned i = 0; strcmp(path, "/") == 0 && i < guest->count; i++) {
        if (guest->volumes[i].apart)
            (void)json_array_append_new(json_object_get(answer, "files"),
                                        describe(guest->volumes[i].path + 1, &bare_folder, NULL));
    }
    if (S_ISDIR(about->st_mode) && inner != NULL)
        error = list_folder(guest, inner, answer);
    char *text = error == PPN_OK ? json_dumps(answer, JSON_COMPACT) : NULL;
    if (text != NULL)
        files_send(FILES_DATA, text, strlen(text));
    else if (error == PPN_OK)
        error = ppn_fail(&guest->failure, PPN_ERROR_NO_MEMORY, "out of memory");
    free(text);
    json_decref(answer);
    return error;
}

/* ---- downloading ---- */

struct download {
    struct files_guest *guest;
    struct archive *archive; /* NULL for a single file */
    bool zip;
    size_t skipped; /* the bytes of a path that its name in the archive lacks */
};

static enum ppn_error archive_failed(const struct download *download, const char *path)
{
    return ppn_fail(&download->guest->failure, PPN_ERROR_IO, "%.120s does not go into an archive",
                    path);
}

static enum ppn_error send_file(const struct download *download, const char *path, int64_t size)
{
    for (int64_t offset = 0; offset < size;) {
        size_t got = 0;
        char *bytes = guestfs_pread(download->guest->g, path, READ_BYTES, offset, &got);
        bool sent = bytes != NULL && got > 0;
        if (sent && download->archive == NULL)
            files_send(FILES_DATA, bytes, got);
        else if (sent)
            sent = archive_write_data(download->archive, bytes, got) >= 0;
        free(bytes);
        if (!sent)
            return files_fail(download->guest, path);
        offset += (int64_t)got;
    }
    return PPN_OK;
}

/* A ZIP file is for Windows, whose names are text. A tar archive has the guest's own bytes. */
static enum ppn_error send_header(const struct download *download, const char *path,
                                  const struct guestfs_statns *about)
{
    char text[TEXT_MAX];
    const char *name = path + download->skipped;
    char *target = S_ISLNK(about->st_mode) ? guestfs_readlink(download->guest->g, path) : NULL;
    if (S_ISLNK(about->st_mode) && target == NULL)
        return files_fail(download->guest, path);
    if (download->zip && input_file_name_escape(name, text, sizeof(text))) {
        /* Windows would take a backslash for the end of a folder's name. */
        for (char *at = text; (at = strchr(at, '\\')) != NULL;)
            *at = '_';
        name = text;
    }
    struct archive_entry *entry = archive_entry_new();
    bool sent = entry != NULL;
    if (sent) {
        archive_entry_copy_pathname(entry, name);
        archive_entry_copy_symlink(entry, target);
        archive_entry_set_mode(entry, (mode_t)(about->st_mode & (S_IFMT | PERMISSIONS)));
        archive_entry_set_size(entry, S_ISREG(about->st_mode) ? about->st_size : 0);
        archive_entry_set_mtime(entry, about->st_mtime_sec % TIME_MAX_S, 0);
        sent = archive_write_header(download->archive, entry) >= ARCHIVE_WARN;
    }
    archive_entry_free(entry);
    free(target);
    return sent ? PPN_OK : archive_failed(download, path);
}

/* `path` grows and shrinks in place, so its limit also bounds the depth. */
// NOLINTNEXTLINE(misc-no-recursion)
static enum ppn_error send_tree(const struct download *download, char path[static FILES_PATH_MAX])
{
    struct folder folder;
    size_t end = strlen(path), at = end > 1 ? end : 0;
    enum ppn_error error = read_folder(download->guest, path, SIZE_MAX, &folder);
    for (size_t i = 0; error == PPN_OK && i < folder.count; i++) {
        const struct guestfs_statns *about = &folder.stats->val[i];
        size_t room = FILES_PATH_MAX - at;
        if ((size_t)snprintf(path + at, room, "/%s", folder.names[i]) >= room ||
            about->st_ino == -1)
            error = archive_failed(download, path);
        else if (S_ISDIR(about->st_mode) || S_ISREG(about->st_mode) || S_ISLNK(about->st_mode))
            error = send_header(download, path, about);
        if (error == PPN_OK && S_ISDIR(about->st_mode))
            error = send_tree(download, path);
        if (error == PPN_OK && S_ISREG(about->st_mode))
            error = send_file(download, path, about->st_size);
    }
    path[end] = '\0';
    free_folder(&folder);
    return error;
}

static la_ssize_t on_archive(struct archive *archive, void *context, const void *bytes, size_t size)
{
    const struct files_guest *guest = context;
    (void)archive;
    if (guest->failure.code == PPN_OK) /* an archive that lacks files must not get its end */
        files_send(FILES_DATA, bytes, size);
    return (la_ssize_t)size;
}

static enum ppn_error send_folder(struct files_guest *guest, const char *folder, bool zip)
{
    char path[FILES_PATH_MAX];
    /* This finds damage before the first byte, while the answer can still be an error with a text. */
    if (guestfs_du(guest->g, folder) < 0)
        return files_fail(guest, folder);
    (void)snprintf(path, sizeof(path), "%s", folder);
    const struct download download = {guest, archive_write_new(), zip,
                                      strcmp(path, "/") == 0 ? 1 : strlen(path) + 1};
    struct archive *archive = download.archive;
    bool open = archive != NULL &&
                archive_write_set_format_by_name(archive, zip ? "zip" : "gnutar") == ARCHIVE_OK &&
                archive_write_set_bytes_in_last_block(archive, 1) == ARCHIVE_OK &&
                archive_write_open(archive, guest, NULL, on_archive, NULL) == ARCHIVE_OK;
    enum ppn_error error = open ? send_tree(&download, path) : archive_failed(&download, folder);
    if (archive_write_free(archive) != ARCHIVE_OK && error == PPN_OK)
        error = archive_failed(&download, folder);
    return error;
}

enum ppn_error files_answer(struct files_guest *guest, enum files_verb verb, const char *path)
{
    if (verb == FILES_LIST && strcmp(path, "/") == 0 && !guest->has_root && guest->count > 0)
        return list(guest, path, NULL, &bare_folder);
    const char *inner = files_volumes_enter(guest, path, verb != FILES_LIST);
    if (inner == NULL)
        return guest->failure.code;
    char *real = guestfs_realpath(guest->g, inner);
    struct guestfs_statns *about = real != NULL ? guestfs_statns(guest->g, real) : NULL;
    enum ppn_error error;
    if (about == NULL)
        error = files_fail(guest, path);
    else if (verb == FILES_LIST)
        error = list(guest, path, real, about);
    else if (S_ISDIR(about->st_mode))
        error = send_folder(guest, real, verb == FILES_DOWNLOAD_ZIP);
    else if (S_ISREG(about->st_mode))
        error = send_file(&(struct download){.guest = guest}, real, about->st_size);
    else
        error = ppn_fail(&guest->failure, PPN_ERROR_INVALID, "%.150s is no file or folder", path);
    if (about != NULL)
        guestfs_free_statns(about);
    free(real);
    return error;
}
