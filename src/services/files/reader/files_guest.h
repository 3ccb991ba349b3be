// SPDX-License-Identifier: ISC
#pragma once

/* The parts of ppn-files. They block. Everything that libguestfs returns comes from a kernel that
 * has parsed the guest's disk, so none of it is trusted. */

#include <guestfs.h>
#include <jansson.h>

#include "lib/base/error.h"
#include "lib/input/file_name.h"
#include "services/files/reader/files_protocol.h"

enum { FILES_VOLUMES_MAX = 1024, FILES_VOLUME_NAME = 128 };
enum { FILES_TEXT_MAX = FILES_PATH_MAX * INPUT_FILE_NAME_GROWTH };
#define FILES_TIME_MAX_S (INT64_C(1) << 40)

/* Why an entry cannot be restored completely. */
enum files_problem {
    FILES_INTACT,
    FILES_DAMAGED,
    FILES_VOLUME,
    FILES_CLOUD,
    FILES_DEDUPLICATED,
    FILES_REPARSE_POINT,
    FILES_ENCRYPTED,
    FILES_SYSTEM,
    FILES_TOO_LONG
};

struct files_entry {
    struct guestfs_statns about;
    char *target; /* a link's target, or NULL; the caller frees it */
    enum files_problem problem;
};

/* The entries of a folder, sorted by name. An entry that cannot be read has a negative st_ino. */
struct files_folder {
    char **names;
    struct guestfs_statns_list *stats;
    size_t count, omitted; /* `count` is 0 after a failure */
};

struct files_volume {
    /* `device` is "" if it was not found */
    char device[FILES_VOLUME_NAME], options[FILES_VOLUME_NAME];
    /* The guest's mount point, or "/@" and a name for a volume that the guest does not mount. */
    char path[FILES_VOLUME_NAME];
    bool separate; /* it has a "/@" name, and is mounted separately */
    bool bind;     /* `device` is a folder, and the mount point is shown as a link to it */
    bool loop;     /* `device` is a file of the guest */
    bool ntfs;
    json_t *failed;             /* the problem of each path whose bytes could not be read */
    struct ppn_failure failure; /* why its last mount failed */
};

struct files_guest {
    guestfs_h *g;
    struct files_volume volumes[FILES_VOLUMES_MAX]; /* a mount point precedes those below it */
    unsigned count;
    bool has_root; /* otherwise "/" contains only the volumes */
    bool windows;  /* the root is its drive C: */
    bool has_ntfs, mounted;
    char data[FILES_PATH_MAX]; /* the folder of the app's data, without links; "" if none */
    bool data_named;           /* the recipe names that folder; else it is /srv/NAME */
    /* the volume that is mounted; NULL for the guest's own tree */
    const struct files_volume *alone;
    struct ppn_failure failure; /* why the current request failed */
};

/* Starts qemu-nbd and libguestfs. After a failure it prints why, and ends the program. */
guestfs_h *files_launch(const char *folder, bool encrypted, char **ranges);

/* Finds the volumes, and where the guest mounts them. */
void files_volumes_find(struct files_guest *guest);
/* Mounts the volume that contains `path`, and returns the path within it. Returns NULL after
 * setting guest->failure. */
const char *files_volumes_enter(struct files_guest *guest, const char *path);
/* Returns the volume that contains the path. The result is never NULL. */
const struct files_volume *files_volume_of(const struct files_guest *guest, const char *path);

/* Sets guest->data, once the volumes are found. */
void files_data_find(struct files_guest *guest);
/* Answers FILES_PUT_BACK for a path without links. */
enum ppn_error files_data_send(struct files_guest *guest, const struct files_request *request,
                               const char *path, const struct guestfs_statns *about);

/* Call it before NTFS is mounted. */
void files_ntfs_add_plugin(guestfs_h *g);
/* Checks whether an entry that ntfs-3g shows as a link really is one. If so, it corrects
 * `target`. */
enum files_problem files_ntfs_check_link(const struct files_guest *guest, const char *path,
                                         char *target);

/* Reads up to FILES_LISTED_MAX entries whose names contain `search`, or all entries if `search` is
 * NULL. Free the folder after a failure too. */
bool files_folder_read(struct files_guest *guest, const char *path, const char *search,
                       struct files_folder *folder);
void files_folder_free(struct files_folder *folder);
struct files_entry files_examine(struct files_guest *guest, const char *path,
                                 const struct guestfs_statns *about);
/* Resolves `rest` relative to `path`, updating `path` and overwriting `rest`. It follows links, and
 * counts them. Error messages name `typed`. */
enum ppn_error files_resolve(struct files_guest *guest, const char *typed, char *rest,
                             char path[static FILES_PATH_MAX], unsigned *links);
/* Puts a slash and `name` after the first `end` bytes. Returns false if the path was truncated. */
bool files_join(char path[static FILES_PATH_MAX], size_t end, const char *name);
/* Returns `folded`, with the name in capital letters. */
const char *files_fold(const char *name, char folded[static FILES_PATH_MAX]);

/* Sends the data of the answer. `path` is absolute, and has no empty part. */
enum ppn_error files_answer(struct files_guest *guest, const struct files_request *request,
                            const char *path) PPN_CHECK;
/* `name` is the name of `path` in the archive. If it is "", the archive has only the contents of
 * `path`. */
enum ppn_error files_download(struct files_guest *guest, const struct files_request *request,
                              const char *path, const char *name,
                              const struct guestfs_statns *about);
/* Counts the entries that a download would omit, and appends the first FILES_UNREADABLE_MAX to
 * `named`. */
size_t files_check(struct files_guest *guest, const char *path, const struct guestfs_statns *about,
                   json_t *named);

/* Sends one or more packets of this kind, or ends the program. */
void files_send(uint8_t kind, const void *bytes, size_t size);
/* Sets guest->failure from the last error of libguestfs, which arose at `path`. */
enum ppn_error files_fail(struct files_guest *guest, const char *path);
/* Sets guest->failure from a problem. */
enum ppn_error files_refuse(struct files_guest *guest, const char *path,
                            enum files_problem problem);
/* Adds the problem's code and sentence, if there is one, and returns `object`. */
json_t *files_with_problem(json_t *object, enum files_problem problem);
/* Returns a name as the API spells it, or NULL for NULL. */
json_t *files_text(const char *name);
bool files_is_within(const char *path, const char *folder);
/* Frees a list that libguestfs returned. NULL is allowed. */
void files_free_list(char **list);
