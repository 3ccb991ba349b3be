// SPDX-License-Identifier: ISC
#pragma once

/* The location of a backup repository, as people write it:
 *
 *   NODE:/media/usb/ppn                       a folder; without NODE, on the machine that is asked
 *   sftp:USER@HOST:PATH                       or sftp://USER@HOST:PORT/PATH, with //PATH from the root
 *   s3:https://HOST[:PORT]/BUCKET[/PREFIX]    or http://
 *   smb://HOST[:PORT]/SHARE[/PATH]            or \\HOST\SHARE\PATH; without a path, the folder ppn
 *
 * An S3 location that ends with @2026-01-31T14:00:00Z is a *view* of it at that time (services/backup/destination/view.h).
 *
 * Locations are stored, and printed on recovery sheets, so a text that was once accepted must keep
 * its meaning. */

#include <stdint.h>

#include "lib/base/error.h"
#include "lib/base/name.h"

enum { RESTIC_LOCATION_MAX = 255, RESTIC_AS_OF_TEXT = 24 };

enum restic_kind { RESTIC_FOLDER, RESTIC_SFTP, RESTIC_S3, RESTIC_SMB };

struct restic_location {
    enum restic_kind kind;
    char text[RESTIC_LOCATION_MAX + 1]; /* the canonical spelling; it holds no secret */
    char host[PPN_DOMAIN_MAX + 1];      /* for a folder: its node's name, or "" */
    char user[PPN_NAME_MAX + 1];        /* SFTP */
    uint16_t port;                      /* for a server */
    char path[RESTIC_LOCATION_MAX + 1]; /* for a share, it includes the share's name */
    char as_of[RESTIC_AS_OF_TEXT];      /* for a view: its time; otherwise "" */
};

/* `node` is used for a folder that does not name a machine, and may be "". An INVALID failure names
 * the part that is wrong. */
enum ppn_error restic_location_parse(const char *text, const char *node,
                                     struct restic_location *location,
                                     struct ppn_failure *failure) PPN_CHECK;

enum { RESTIC_VIEW_DAYS = 30 }; /* how long the pool keeps a view and its key */

#define RESTIC_VIEW_READ_ONLY                                                                      \
    "%.120s is an earlier state of a destination, which can only be listed and restored from"

static inline bool restic_location_is_view(const struct restic_location *location)
{
    return location->as_of[0] != '\0';
}

/* Turns a location into its view at that second. Returns UNSUPPORTED if it is not on S3. */
enum ppn_error restic_location_make_view(struct restic_location *location, int64_t unix_ms,
                                         struct ppn_failure *failure) PPN_CHECK;
/* The location's text without the time of a view. */
void restic_location_destination(const struct restic_location *location,
                                 char text[static RESTIC_LOCATION_MAX + 1]);
/* Formats a time for a view's location and for --as-of. Returns false if its year does not have
 * four digits. */
bool restic_as_of_text(int64_t unix_ms, char text[static RESTIC_AS_OF_TEXT]);

/* Checks a valid location before a repository is created there. Returns INVALID if `typed` probably
 * means something other than what was parsed. The failure then shows how to write each meaning. */
enum ppn_error restic_location_check_new(const char *typed, const struct restic_location *location,
                                         struct ppn_failure *failure) PPN_CHECK;
/* Applies lib/base/host.h. Parsing does not, so that a stored destination can still be listed and
 * removed. */
enum ppn_error restic_location_check_host(const struct restic_location *location, bool is_new,
                                          struct ppn_failure *failure);
/* Whether `typed` is a URL whose path is relative to the home folder, although it seems
 * absolute. */
bool restic_location_seems_absolute(const char *typed, const struct restic_location *location);
/* Whether PPN 0.3.0 can read this location too. */
bool restic_location_is_first_version(const struct restic_location *location);
