// SPDX-License-Identifier: ISC
#pragma once

/* Matches the patterns of a .dockerignore. Unlike in Git, each pattern is anchored at the top of
 * the build context. */

#include "lib/base/slice.h"

enum { APP_IGNORE_PATH_MAX = 1024 };

enum app_ignore {
    APP_IGNORE_NONE,
    APP_IGNORE_ITSELF, /* an exception (!) may still include something below it */
    APP_IGNORE_ALL
};

/* `patterns` is the file, with LF. `path` is clean, relative to the context, and has at most
 * APP_IGNORE_PATH_MAX bytes. The time is at most the product of their sizes. */
enum app_ignore app_ignore_match(struct ppn_slice patterns, const char *path);
