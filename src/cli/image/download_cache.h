// SPDX-License-Identifier: ISC
#pragma once

/* The private folder of unfinished downloads: ppn-downloads-UID in $TMPDIR, or else in /var/tmp;
 * root's is /var/cache/ppn. Each file is used under a lock, and may be deleted when no ppn runs. */

#include "cli/common/cli.h"
#include "lib/os/os_file.h"

enum { CLI_CACHE_KEEP_DAYS = 7 };

/* Opens or creates a file for reading and writing, and waits for its lock, which lasts until it is
 * closed. It also deletes the files that nobody has opened for CLI_CACHE_KEEP_DAYS. On failure it
 * prints the error and returns -1. */
int cli_cache_open(const struct cli *cli, const char *name, char path[static OS_PATH_MAX]);
