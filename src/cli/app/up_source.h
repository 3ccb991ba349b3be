// SPDX-License-Identifier: ISC
#pragma once

/* Finds and reads the recipe or the Compose file of ppn up. A function that returns an int returns
 * an exit code, and has printed its error. */

#include <dirent.h>
#include <limits.h>

#include "app/core/compose.h"
#include "cli/common/cli.h"

#define UP_COMPOSE_RECIPE "compose"

struct up_document {
    char path[PATH_MAX];
    char folder[PATH_MAX]; /* "": it came through a pipe or as an upload */
    char *bytes;
    size_t size;
    struct app_yaml yaml;
};

struct up_source {
    struct up_document recipe_file;
    struct app_recipe recipe;       /* with the ports and the address of the Compose file */
    char vm_name[PPN_NAME_MAX + 1]; /* unless the person chooses one */
    bool is_compose;
    struct up_document compose_file;
    struct app_compose compose;
    char *env; /* the bytes of .env; NULL: there is none */
    size_t env_size;
};

/* `typed` is a shipped recipe's name, a path that is no such name, or "-". `env_path` replaces
 * .env, and may be NULL. `source` must be all zeros. Always call up_source_free afterwards. */
int up_source_read(struct up_source *source, const char *typed, const char *env_path);
void up_source_free(struct up_source *source);

/* Prints the shipped recipes. */
int up_source_list(struct cli *cli);

struct up_beside {
    DIR *folder; /* NULL for a file; the caller closes it */
    char *bytes; /* of a file; the caller frees them */
    size_t size;
    bool executable;
};

/* Opens a folder or reads a file below a document's folder, and follows no link. The text of a
 * failure is meant to follow the path. TOO_BIG: it has more than `max` bytes. */
enum ppn_error up_open_beside(const struct up_document *document, const char *path, size_t max,
                              struct up_beside *found, struct ppn_failure *failure) PPN_CHECK;

/* Prints a mistake or a warning with its place; line 0 is the whole file. Returns CLI_USAGE. */
int up_tell(const char *path, uint32_t line, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
