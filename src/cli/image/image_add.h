// SPDX-License-Identifier: ISC
#pragma once

/* Adds a disk of any format and packing as an image. A qcow2 or raw file goes to the node as it is,
 * so its SHA-256 is the image's id. Other formats are converted to qcow2 first, and so is a large
 * raw disk that came packed and is mostly zeros. */

#include <limits.h>

#include "cli/common/cli.h"
#include "cli/image/disk_work.h"

enum { CLI_IMAGE_LAYERS_MAX = 4 }; /* a gzipped disk in an OVA in a zip has three layers */

struct cli_image_request {
    const char *name;
    const char *source;   /* the file's name in messages */
    const char *path;     /* its path, or NULL; a VMDK's extents may be next to it */
    const char *sha256;   /* checksum of the file as given, or NULL; may be SHA-512 for a URL */
    const char *disk;     /* which disk of an archive to use, or NULL */
    const char *firmware; /* NULL, "bios" or "uefi" */
    bool unchecked;       /* accept it even if it does not seem bootable */
    bool dry_run;         /* `take` will send nothing */
    bool encrypts;        /* `take` may encrypt the disk, so a download is stored encrypted too */
    /* If not NULL, this receives the unpacked disk, and no image is created. It returns the exit
     * code. */
    int (*take)(void *context, struct disk_work *work, enum disk_kind kind);
    void *context;
    /* With `take`: further disks of the VM. Their names are their paths. */
    const struct disk_file *data_disks;
    size_t data_disk_count;
};

/* `fd` is an open regular file of `size` bytes. Both functions print the result and return the exit
 * code. */
int cli_image_add_file(struct cli *cli, int fd, uint64_t size,
                       const struct cli_image_request *request);
int cli_image_add_url(struct cli *cli, const char *url, struct cli_image_request request,
                      bool *server_failed); /* as in struct cli_download; may be NULL */

/* The same for a file, a folder or a URL. The image is named after it unless the request has a
 * name. */
int cli_image_add(struct cli *cli, const char *argument, struct cli_image_request request);

/* Replaces request->source, which is a folder, with the disk in that folder, and writes the disk's
 * path into `path`. On failure it prints the reason and returns false. */
bool cli_image_choose_in_folder(struct cli *cli, struct cli_image_request *request,
                                char path[static PATH_MAX]);
