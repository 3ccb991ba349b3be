// SPDX-License-Identifier: ISC
#pragma once

/* Finds and reads the recipe or the Compose file of ppn up. The functions that return an int print
 * any error, and return an exit code. */

#include <limits.h>
#include <sys/stat.h>

#include "cli/common/cli.h"
#include "services/app/core/compose.h"

#define UP_COMPOSE_RECIPE "compose"
#define UP_COMPOSE_NAME   "compose.yaml" /* the file's name in the guest */

struct up_text {
    char *bytes; /* NULL if there is no text */
    size_t size;
};

struct up_document {
    char path[PATH_MAX];
    char folder[PATH_MAX]; /* "" if the document was piped in or uploaded */
    bool in_home;
    struct up_text text;
    struct app_yaml yaml;
};

struct up_source {
    struct up_document recipe_file;
    struct app_recipe recipe;       /* with the CPUs, ports and address of the Compose file */
    char vm_name[PPN_NAME_MAX + 1]; /* used unless the user chooses a name; "" if none is usable */
    char earlier_vm_name[PPN_NAME_MAX + 1]; /* the name that 0.6.0 gave this Compose project's VM */
    /* The Compose file's absolute path, "-" for standard input, or "" if it was uploaded. */
    char origin[PATH_MAX];
    bool is_compose;
    /* The Compose file, and its overrides, whose paths are relative to its folder. */
    struct up_document compose_files[APP_COMPOSE_DOCUMENTS_MAX];
    size_t compose_count;
    struct app_compose compose;
    struct up_text env, env_files[APP_FILES_MAX]; /* .env, and those among compose.files */
};

/* `typed` is the name of a shipped recipe, a path, or "-". `env_path` replaces .env, and may be
 * NULL. `source` must be all zeros. Always call up_source_free afterwards. */
int up_source_read(struct up_source *source, const char *typed, const char *env_path);
void up_source_free(struct up_source *source);

/* Prints the shipped recipes. */
int up_source_list(struct cli *cli);

/* Opens a file or folder below a document's folder, without following links. With `any_type`, a
 * link or a special file is opened with O_PATH. Returns -1 on failure; the failure's text is worded
 * to follow the path. */
int up_open_beside(const struct up_document *document, const char *path, bool any_type,
                   struct stat *status, struct ppn_failure *failure);

/* Reads a small file from that folder; the caller frees its bytes. Fails with NOT_FOUND if the path
 * is a folder. */
bool up_read_beside(const struct up_document *document, const char *path, struct up_text *text,
                    struct ppn_failure *failure);

/* Prints an error or a warning with its file and line; line 0 means the entire file. Returns
 * CLI_USAGE. */
int up_error(const char *path, uint32_t line, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* The same, about a path that a line of the document or of its overrides names. */
int up_error_at(const struct up_document *document, uint32_t line, const char *path,
                const char *cause);
