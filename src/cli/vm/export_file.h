// SPDX-License-Identifier: ISC
#pragma once

/* The file that `ppn export` or `ppn decrypt` writes. It gets its final name only when it is
 * complete. Functions that return an int return 0 or an errno. */

#include <limits.h>
#include <stdint.h>
#include <sys/stat.h>

enum { EXPORT_BLOCK = 512 }; /* of a tar */

struct export_file {
    const char *path;
    bool replaces;       /* an existing file at `path` may be replaced */
    char part[PATH_MAX]; /* its temporary name, or "" if it has none */
    int fd;
};

/* Set `path` and `replaces` first. */
int export_file_create(struct export_file *file);
/* Makes the file durable, and gives it its final name. */
int export_file_finish(struct export_file *file);
/* Closes the file, and deletes it unless it was finished. */
void export_file_close(struct export_file *file);

/* Builds a tar header, with a type from <tar.h>. The name and the link's target are truncated if
 * they do not fit. Returns false if the name was truncated. */
bool export_tar_entry(const char *name, char type, const struct stat *status, const char *target,
                      char header[static EXPORT_BLOCK]);

/* Builds the header of a regular file in a tar. Returns false if the name is too long. */
bool export_tar_header(const char *name, unsigned mode, uint64_t size,
                       char header[static EXPORT_BLOCK]);
