// SPDX-License-Identifier: ISC
#pragma once

/* A place: a restic repository, and all that opens it. People name it by its location:
 *
 *   NODE:/media/usb/ppn                       a folder; without NODE, on the machine that is asked
 *   sftp:USER@HOST:PATH                       or sftp://USER@HOST:PORT/PATH, with //PATH from the root
 *   s3:https://HOST[:PORT]/BUCKET[/PREFIX]    or http://
 *
 * No I/O. */

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"
#include "base/id.h"
#include "base/name.h"

enum {
    RESTIC_LOCATION_MAX = 255,
    RESTIC_SECRET_MAX = 255,
    RESTIC_SSH_TEXT_MAX = 1023,
    RESTIC_ID_TEXT = 65 /* of a repository or a snapshot: 64 hexadecimal digits and NUL */
};

enum restic_kind { RESTIC_FOLDER, RESTIC_SFTP, RESTIC_S3 };

struct restic_location {
    enum restic_kind kind;
    char text[RESTIC_LOCATION_MAX + 1]; /* one spelling for each place; it holds no secret */
    char host[PPN_DOMAIN_MAX + 1];      /* of a folder: its node's name, or "" */
    char user[PPN_NAME_MAX + 1];        /* SFTP */
    uint16_t port;                      /* SFTP and S3 */
    char path[RESTIC_LOCATION_MAX + 1]; /* folder and SFTP */
};

/* `node` is put before a folder that names none; it may be "". INVALID says what a place looks like. */
enum ppn_error restic_location_parse(const char *text, const char *node,
                                     struct restic_location *location,
                                     struct ppn_failure *failure) PPN_CHECK;

struct restic_place {
    struct restic_location location;
    struct ppn_node_id node;         /* that has the folder */
    bool system_disk;                /* the owner allowed a folder on the system's own disk */
    char repository[RESTIC_ID_TEXT]; /* "": it is being made */
    char password[RESTIC_SECRET_MAX + 1];
    char s3_key_id[RESTIC_SECRET_MAX + 1], s3_secret[RESTIC_SECRET_MAX + 1];
    char s3_region[PPN_NAME_MAX + 1];
    char ssh_key[RESTIC_SSH_TEXT_MAX + 1];  /* private, as in its file */
    char host_key[RESTIC_SSH_TEXT_MAX + 1]; /* "TYPE BASE64" */
};

/* With its secrets. NULL: out of memory. */
json_t *restic_place_json(const struct restic_place *place);
/* False: it is damaged, or of a newer version. */
bool restic_place_read(const json_t *object, struct restic_place *place);
/* 16 hexadecimal digits for a location, to name files and settings. */
enum { RESTIC_PLACE_KEY_TEXT = 17 };
void restic_place_key(const char *location, char key[static RESTIC_PLACE_KEY_TEXT]);
