// SPDX-License-Identifier: ISC
#pragma once

/* Lists the files that a recipe or a Compose project sends to its guest. Only texts are kept in
 * memory; other files are read again when they are sent. */

#include "cli/app/up_source.h"

enum { UP_FILES_MAX = 500000 }; /* folders and links count too */

#define UP_COMPOSE_FOLDER "/srv/compose"

struct up_file {
    char *name;         /* its name in the tar */
    struct stat status; /* as the guest gets it */
    char *text;         /* its bytes, or a link's target */
    const struct up_document *document;
    char *from; /* relative to the document's folder; NULL if only `text` is set */
    /* Its manifest line. The file is sent if the guest requests that line, or if this is 0. */
    size_t line;
};

struct up_files {
    struct up_file *all;
    size_t count, capacity;
    bool *wanted; /* one flag for each line of the manifest; initially all true */
    size_t lines;
    bool was_internal;   /* the guest says that its last domain was internal */
    uint64_t free_bytes; /* free space on the guest's disk, or UINT64_MAX if unknown */
    json_t *summary;     /* for each path that the user's file names: path, files, bytes, data */
    json_t *removed;     /* the paths of the files that would be removed from the guest */
};

/* `files` must be all zeros. Prints any error, and returns an exit code. Always call up_files_free
 * afterwards. */
int up_files_list(struct up_files *files, const struct up_source *source);
void up_files_free(struct up_files *files);

/* Adds a copy of a text that is always sent. It ends the program if memory runs out. */
struct up_file *up_files_add(struct up_files *files, const char *folder, const char *name,
                             struct ppn_slice text);

/* Checks that the wanted files fit. Prints any error, and returns an exit code. */
int up_files_check_space(const struct up_files *files);
