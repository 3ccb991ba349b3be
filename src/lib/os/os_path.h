// SPDX-License-Identifier: ISC
#pragma once

#include <stdio.h>
#include <string.h>

#include "lib/os/os_file.h"

/* Builds the path of `name` in the folder that contains `file`. */
static inline void os_path_beside(char path[static OS_PATH_MAX], const char *file, const char *name)
{
    const char *slash = strrchr(file, '/');
    (void)snprintf(path, OS_PATH_MAX, "%.*s%s", slash != NULL ? (int)(slash + 1 - file) : 0, file,
                   name);
}
