// SPDX-License-Identifier: ISC
#pragma once

/* Packs what the guest gets; docs/internals/apps.md lists the names in the tar. */

#include "cli/app/up_source.h"

enum {
    UP_TAR_BYTES_MAX = 64 * 1024 * 1024, /* the guest may unpack it in memory */
    UP_TAR_FILES_MAX = 4096              /* folders count too */
};

#define UP_COMPOSE_FOLDER "/srv/compose"

/* `values` has the given settings as texts, and `domain` is NULL unless it was given. Returns an
 * exit code, and has printed its error. After CLI_OK the caller closes *tar, a file in memory. */
int up_tar_make(const struct up_source *source, const json_t *values, const char *domain,
                FILE **tar);
