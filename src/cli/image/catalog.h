// SPDX-License-Identifier: ISC
#pragma once

/* The images that "ppn image pull" knows: share/ppn/images.json beside the program's folder, and
 * the owner's /etc/ppn/images.json, whose entries win. $PPN_IMAGE_CATALOG names a file that
 * replaces both. An empty file has no images; any other is {"images": [ENTRY, ...]}:
 *
 *   name          of the image in the pool
 *   url           of the file. A '*' in the file's name stands for the highest version in the
 *                 folder's listing
 *   mirrors       more URLs like it, tried in their order when a server fails; optional
 *   checksums     the link from there to a checksum file. It may hold a '*' too, or begin with
 *                 "{file}", which stands for the image's file name
 *   sha256        instead of checksums, for a file that never changes
 *   aliases       other names; optional
 *   description   optional
 *   cpu_type      the default of ppn run --cpu-type, for a system that needs a new CPU; optional
 *
 * A catalog is a JSON array of such entries. The caller releases it. */

#include <jansson.h>

#include "lib/base/slice.h"

enum { CLI_CATALOG_FILE_MAX = 1024 * 1024 };

#define CLI_CATALOG_OWNERS_FILE "/etc/ppn/images.json"
#define CLI_CATALOG_FILE_MARK   "{file}"

/* Adds the entries of one file, except those whose name is already in the catalog. After INVALID,
 * nothing has been added. */
enum ppn_error cli_catalog_read(json_t *catalog, struct ppn_slice file,
                                struct ppn_failure *failure) PPN_CHECK;

/* Loads the catalog. On failure it returns NULL, and `failure` names the file and the error. */
json_t *cli_catalog_load(struct ppn_failure *failure);

/* Finds an entry by name or alias. Case does not matter, ':' or '/' may stand for '-', and
 * ":latest" may follow. Returns NULL if there is no such entry. */
const json_t *cli_catalog_find(const json_t *catalog, const char *typed);

/* Returns the name that is most similar to a mistyped one, or NULL if none is similar. */
const char *cli_catalog_nearest(const json_t *catalog, const char *typed);
