// SPDX-License-Identifier: ISC
#pragma once

/* Gets the images of the catalog (catalog.h) from their publishers. Functions that return an int
 * return an exit code. */

#include "cli/common/cli.h"
#include "lib/base/name.h"

/* Downloads the image, checks it and adds it, unless this node has the publisher's current file.
 * With name NULL it lists the catalog. `as` and `sha256` are NULL, or replace the catalog's name for
 * the image and the publisher's checksum. */
int cli_image_pull(struct cli *cli, const char *name, const char *as, const char *sha256);

/* Whether the catalog has this full name. It sends no request and prints nothing. */
bool cli_image_can_pull(const char *name);

/* Whether the catalog has this full name, and no node of the pool has the image. */
bool cli_image_needs_pull(struct cli *cli, const char *name);

/* Pulls such an image. It prints nothing on standard output, which has the caller's own result. */
int cli_image_pull_aside(struct cli *cli, const char *name);

/* The catalog's name for a short form such as "debian" or "ubuntu:24.04", written into `name`.
 * Returns `typed` itself if it is not a short form, or if the pool has an image of that name. */
const char *cli_image_full_name(struct cli *cli, const char *typed,
                                char name[static PPN_NAME_MAX + 1]);
