// SPDX-License-Identifier: ISC
#pragma once

/* A recipe, as docs/manual/recipes.md describes it. Its texts belong to the document, and are ""
 * if absent unless a comment says otherwise. */

#include "lib/input/port.h"
#include "lib/model/publication.h"
#include "services/app/core/recipe_yaml.h"

enum {
    APP_PORTS_MAX = PPN_PUBLICATIONS_OF_VM_MAX,
    APP_PACKAGES_MAX = 128,
    APP_FILES_MAX = 512, /* files that a recipe or Compose file names; a folder counts as one */
    APP_SETTINGS_MAX = 32,
    APP_PATH_MAX = 240,
    APP_SCRIPTS = 13
};

extern const char *const app_script_names[APP_SCRIPTS];

struct app_file {
    const char *path;            /* in the guest; absolute and clean */
    const char *text;            /* NULL if the content comes from a file or folder */
    char from[APP_PATH_MAX + 1]; /* clean, and relative to the recipe's folder */
    uint32_t line;
};

struct app_setting {
    const char *name; /* the name of an environment variable */
    const char *ask;
    const char *default_value; /* NULL if there is no default */
    bool secret;
};

struct app_recipe {
    const char *name, *title, *description, *system;
    const char *address; /* as ppn_app_address_valid accepts it */
    const char *data;    /* the folder of the app's data; absolute and clean */
    uint64_t memory_bytes, min_memory_bytes, disk_bytes; /* like the next two, 0 if absent */
    uint16_t cpus, web;
    bool lan;
    size_t port_count, package_count, file_count, setting_count;
    struct input_port ports[APP_PORTS_MAX];
    const char *packages[APP_PACKAGES_MAX];
    struct app_file files[APP_FILES_MAX];
    struct app_setting settings[APP_SETTINGS_MAX];
    const char *scripts[APP_SCRIPTS];
};

/* If it returns false, the document holds the mistake. */
bool app_recipe_read(struct app_yaml *yaml, struct app_recipe *recipe);

/* Writes a relative path without ".", ".." and needless slashes; the folder itself is ".". Returns
 * NULL on success, and otherwise the reason, worded to follow the path in a message. */
const char *app_path_clean(const char *path, char clean[static APP_PATH_MAX + 1]);

/* `words` are separated by spaces. */
bool app_is_among(const char *word, const char *words);
