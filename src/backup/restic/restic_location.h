// SPDX-License-Identifier: ISC
#pragma once

/* The location of a backup repository, as people write it:
 *
 *   NODE:/media/usb/ppn                       a folder; without NODE, on the machine that is asked
 *   sftp:USER@HOST:PATH                       or sftp://USER@HOST:PORT/PATH, with //PATH from the root
 *   s3:https://HOST[:PORT]/BUCKET[/PREFIX]    or http://
 *   smb://HOST[:PORT]/SHARE[/PATH]            or \\HOST\SHARE\PATH; without a path, the folder ppn
 *
 * Locations are stored and printed on paper, so a text that was read once keeps its meaning. */

#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"
#include "base/name.h"

enum { RESTIC_LOCATION_MAX = 255 };

enum restic_kind { RESTIC_FOLDER, RESTIC_SFTP, RESTIC_S3, RESTIC_SMB };

struct restic_location {
    enum restic_kind kind;
    char text[RESTIC_LOCATION_MAX + 1]; /* the canonical spelling; it holds no secret */
    char host[PPN_DOMAIN_MAX + 1];      /* of a folder: its node's name, or "" */
    char user[PPN_NAME_MAX + 1];        /* SFTP */
    uint16_t port;                      /* of a server */
    char path[RESTIC_LOCATION_MAX + 1]; /* of a share: with its name */
};

/* `node` is put before a folder that names none; it may be "". INVALID names the wrong part. */
enum ppn_error restic_location_parse(const char *text, const char *node,
                                     struct restic_location *location,
                                     struct ppn_failure *failure) PPN_CHECK;

/* Checks a valid location before a repository is created there. INVALID: `typed` probably means
 * something other than what was parsed, and the failure shows how to write each meaning. */
enum ppn_error restic_location_check_new(const char *typed, const struct restic_location *location,
                                         struct ppn_failure *failure) PPN_CHECK;
/* Whether `typed` is a URL with a path below the home folder, which looks like one from the root. */
bool restic_location_looks_absolute(const char *typed, const struct restic_location *location);
/* Whether PPN 0.3.0 reads it too. */
bool restic_location_is_first_version(const struct restic_location *location);
