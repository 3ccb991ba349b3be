// SPDX-License-Identifier: ISC
#pragma once

/* The table of POST /web/commands/NAME: who may run each command, and which arguments of `ppn` its
 * fields become (web/web_arguments.h). Do not add to this list: a new feature of the web UI should
 * be a route of the API. */

#include <stddef.h>

#include "web/core/web_route.h"

#define WEB_COMMANDS_PATH "/web/commands/"

/* The command reads its upload or its secret from this file, which the caller opens. */
#define WEB_UPLOAD_PATH "/proc/self/fd/4"
enum { WEB_UPLOAD_FD = 4, WEB_WORDS_MAX = 2, WEB_FIELDS_MAX = 17 };

enum web_kind {
    WEB_TEXT,     /* a single line */
    WEB_NAME,     /* the name or id of an image, a device or a machine */
    WEB_URL,      /* only http(s): anything else would name a local file */
    WEB_SFTP,     /* only sftp:, for the same reason */
    WEB_FIRMWARE, /* becomes --uefi or --bios */
    WEB_RIGHT,
    WEB_SECRET,   /* passed in a file, since any local user can read arguments */
    WEB_DOCUMENT, /* like a secret, but with several lines */
    WEB_INPUT,    /* a second document, on standard input */
    WEB_RECIPE,
    WEB_SETTINGS, /* an object, which becomes one option NAME=VALUE for each of its texts */
    WEB_FLAG
};

struct web_field {
    const char *name; /* NULL ends the list */
    enum web_kind kind;
    const char *option; /* if NULL, the field is a required argument */
    bool required;
};

/* Whether a device's command runs on the machine that has the admin key. */
enum web_admin_key { WEB_KEY_UNUSED, WEB_KEY_WANTED, WEB_KEY_REQUIRED };

struct web_command {
    const char *name;
    enum web_right right;             /* NONE if it has no route below WEB_COMMANDS_PATH */
    const char *verb;                 /* if NULL, web_command.c answers without `ppn` */
    const char *words[WEB_WORDS_MAX]; /* arguments before those of the fields */
    struct web_field fields[WEB_FIELDS_MAX];
    enum web_admin_key admin_key;
    bool outlasts_request;
};

const struct web_command *web_commands(size_t *count);

/* The command that has these `size` bytes as its name, or NULL. */
const struct web_command *web_command_find(const char *name, size_t size);
