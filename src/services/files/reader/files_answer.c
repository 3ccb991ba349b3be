// SPDX-License-Identifier: ISC
/* Finds and lists the files that a request names. */

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#include "services/files/reader/files_guest.h"

/* A search across folders ends at any of these limits, and says that it is incomplete. */
enum { HITS_MAX = 1000, SEARCHED_FOLDERS_MAX = 200000, SEARCH_S = 120 };

static json_t *describe(const char *name, const struct files_entry *entry)
{
    const struct guestfs_statns *about = &entry->about;
    const char *target = entry->problem == FILES_INTACT ? entry->target : NULL;
    const char *type = entry->problem == FILES_DAMAGED ? "damaged"
                       : S_ISDIR(about->st_mode)       ? "folder"
                       : S_ISREG(about->st_mode)       ? "file"
                       : target != NULL                ? "link"
                                                       : "other";
    return files_with_problem(
        json_pack("{s:o, s:s, s:I, s:I, s:i, s:o*}", "name", files_text(name), "type", type,
                  "size_bytes", (json_int_t)(S_ISREG(about->st_mode) ? about->st_size : 0),
                  "modified_unix_ms", (json_int_t)(about->st_mtime_sec % FILES_TIME_MAX_S * 1000),
                  "mode", (int)(about->st_mode & ACCESSPERMS), "target", files_text(target)),
        entry->problem);
}

/* Returns how many entries it omits. */
static size_t list_folder(struct files_guest *guest, char path[static FILES_PATH_MAX],
                          const char *search, json_t *files)
{
    struct files_folder folder;
    size_t end = strlen(path);
    if (!files_folder_read(guest, path, search, &folder))
        (void)files_fail(guest, path);
    for (size_t i = 0; i < folder.count; i++) {
        (void)files_join(path, end, folder.names[i]);
        struct files_entry entry = files_examine(guest, path, &folder.stats->val[i]);
        (void)json_array_append_new(files, describe(folder.names[i], &entry));
        free(entry.target);
    }
    files_folder_free(&folder);
    return folder.omitted;
}

static json_t *describe_hit(struct files_guest *guest, const char *path,
                            const struct guestfs_statns *about)
{
    char shown[FILES_VOLUME_NAME + FILES_PATH_MAX];
    struct files_entry entry = files_examine(guest, path, about);
    json_t *hit = describe(basename(path), &entry);
    (void)snprintf(shown, sizeof(shown), "%s%s", guest->alone ? guest->alone->path : "", path);
    (void)json_object_set_new(hit, "path", files_text(shown));
    free(entry.target);
    return hit;
}

static bool append_within(json_t *list, size_t most, json_t *value)
{
    return json_array_append_new(json_array_size(list) < most ? list : NULL, value) == 0;
}

/* The search is breadth first, so that one deep folder cannot hide the others. Returns whether it
 * was complete. */
static bool search_tree(struct files_guest *guest, const char *top, const char *search,
                        json_t *hits)
{
    char path[FILES_PATH_MAX], wanted[FILES_PATH_MAX], folded[FILES_PATH_MAX];
    json_auto_t *folders = json_pack("[o]", json_string_nocheck(top));
    time_t until = time(NULL) + SEARCH_S;
    bool complete = folders != NULL;
    (void)files_fold(search, wanted);
    for (size_t next = 0; next < json_array_size(folders); next++) {
        struct files_folder folder;
        if (json_array_size(hits) == HITS_MAX || time(NULL) > until)
            return false;
        (void)files_join(path, 0, json_string_value(json_array_get(folders, next)) + 1);
        size_t end = strlen(path);
        complete &= files_folder_read(guest, path, NULL, &folder) &&
                    files_volume_of(guest, path)->failure.code == PPN_OK;
        for (size_t i = 0; i < folder.count; i++) {
            const struct guestfs_statns *about = &folder.stats->val[i];
            bool fits = files_join(path, end, folder.names[i]);
            if (strstr(files_fold(folder.names[i], folded), wanted) != NULL)
                complete &= fits && append_within(hits, HITS_MAX, describe_hit(guest, path, about));
            if (S_ISDIR(about->st_mode))
                complete &=
                    fits && append_within(folders, SEARCHED_FOLDERS_MAX, json_string_nocheck(path));
        }
        files_folder_free(&folder);
    }
    return complete;
}

static const struct files_entry bare_folder = {.about.st_mode = S_IFDIR | 0755};

/* `real` is NULL for a root that has only volumes. */
static enum ppn_error list(struct files_guest *guest, const struct files_request *request,
                           const char *path, char *real, const struct guestfs_statns *about)
{
    char one[FILES_PATH_MAX], other[FILES_PATH_MAX];
    bool checks = request->verb == FILES_CHECK;
    bool same = real != NULL &&
                strcmp(files_fold(basename(path), one), files_fold(basename(real), other)) == 0;
    json_auto_t *answer =
        describe(basename(same ? real : path), &(struct files_entry){.about = *about});
    json_auto_t *files = json_array();
    size_t omitted = 0;
    for (unsigned i = 0; !checks && strcmp(path, "/") == 0 && i < guest->count; i++) {
        if (guest->volumes[i].separate &&
            strcasestr(guest->volumes[i].path, request->search) != NULL)
            (void)json_array_append_new(files, describe(guest->volumes[i].path + 1, &bare_folder));
    }
    if (checks) {
        omitted = files_check(guest, real, about, files);
        omitted -= json_array_size(files);
    } else if (S_ISDIR(about->st_mode) && request->recursive) {
        bool complete = real != NULL && search_tree(guest, real, request->search, files);
        (void)json_object_set_new(answer, "incomplete", json_boolean(!complete));
    } else if (S_ISDIR(about->st_mode) && real != NULL) {
        omitted = list_folder(guest, real, request->search, files);
    }
    (void)json_object_set_new(answer, "schema", json_integer(1));
    if (guest->data[0] != '\0')
        (void)json_object_set_new(answer, "data", files_text(guest->data));
    if (checks || S_ISDIR(about->st_mode)) {
        (void)json_object_set(answer, checks ? "unreadable" : "files", files);
        (void)json_object_set_new(answer, "omitted", json_integer((json_int_t)omitted));
    }
    char *text = guest->failure.code == PPN_OK ? json_dumps(answer, JSON_COMPACT) : NULL;
    if (text != NULL)
        files_send(FILES_DATA, text, strlen(text));
    else if (guest->failure.code == PPN_OK)
        (void)ppn_fail(&guest->failure, PPN_ERROR_NO_MEMORY, "out of memory");
    free(text);
    return guest->failure.code;
}

enum ppn_error files_answer(struct files_guest *guest, const struct files_request *request,
                            const char *path)
{
    char rest[FILES_PATH_MAX + 1], real[FILES_PATH_MAX] = "/";
    bool puts_back = request->verb == FILES_PUT_BACK;
    guest->failure = (struct ppn_failure){0};
    if (request->verb == FILES_LIST && strcmp(path, "/") == 0 && !guest->has_root &&
        guest->count > 0)
        return list(guest, request, path, NULL, &bare_folder.about);
    const char *inner = files_volumes_enter(guest, path);
    if (puts_back)
        /* The path is hidden, because a task stores the failure, and all members can read it. */
        path = "file of that name";
    if (inner == NULL || files_resolve(guest, path, memcpy(rest, inner, strlen(inner) + 1), real,
                                       &(unsigned){0}) != PPN_OK)
        return guest->failure.code;
    struct guestfs_statns *about = guestfs_statns(guest->g, real);
    enum ppn_error error;
    if (about == NULL)
        return files_fail(guest, path);
    if (request->verb == FILES_LIST || request->verb == FILES_CHECK)
        error = list(guest, request, path, real, about);
    else if (S_ISDIR(about->st_mode) || S_ISREG(about->st_mode))
        error = puts_back ? files_data_send(guest, request, real, about)
                          : files_download(guest, request, real, "", about);
    else
        error = ppn_fail(&guest->failure, PPN_ERROR_INVALID, "%.150s is not a file or folder",
                         puts_back ? "that" : path);
    guestfs_free_statns(about);
    return error;
}
