// SPDX-License-Identifier: ISC
#pragma once

/* A restic repository (a backup destination; "place" in the API): its location and all its
 * credentials. No I/O. */

#include <jansson.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/base/id.h"
#include "lib/input/certificate.h"
#include "services/backup/restic/restic_location.h"

enum {
    RESTIC_SECRET_MAX = 255,
    RESTIC_SSH_TEXT_MAX = 1023,
    RESTIC_ID_TEXT = 65 /* a repository's or a snapshot's id: 64 hexadecimal digits and NUL */
};

bool restic_id_valid(const char *text);
#define RESTIC_ID_RULE "it must be the full ID of a backup"

/* A repository's key is a hash of its location in 16 hex digits, which names files and settings. */
enum { RESTIC_REPOSITORY_KEY_TEXT = 17 };

struct node_secrets;

struct restic_repository {
    struct restic_location location;
    struct ppn_node_id node; /* the machine that has the folder */
    bool system_disk;        /* the owner allowed a folder on the system's own disk */
    /* the repository was already on the system disk when it was added, so it may be read */
    bool found_on_system_disk;
    char repository[RESTIC_ID_TEXT]; /* restic's id; "" until it is initialized */
    char password[RESTIC_SECRET_MAX + 1];
    char s3_key_id[RESTIC_SECRET_MAX + 1], s3_secret[RESTIC_SECRET_MAX + 1];
    char s3_region[PPN_NAME_MAX + 1];
    char smb_user[RESTIC_SECRET_MAX + 1]; /* may be DOMAIN\USER */
    char smb_password[RESTIC_SECRET_MAX + 1];
    char ssh_key[RESTIC_SSH_TEXT_MAX + 1];  /* the private key, as in its file */
    char host_key[RESTIC_SSH_TEXT_MAX + 1]; /* "TYPE BASE64" */
    char ca[INPUT_CERTIFICATE_MAX + 1];     /* in PEM, for an S3 server with its own certificate */
    char ssh_key_id[RESTIC_REPOSITORY_KEY_TEXT]; /* the same hash of `ssh_key`; it is not secret */
    /* Set in ppn-node if the pool stores the secrets encrypted (services/backup/secrets/secrets.h). */
    const struct node_secrets *encrypted_by;
};

/* Whether the secrets are missing, because this machine cannot decrypt them at the moment. */
static inline bool restic_repository_is_locked(const struct restic_repository *repo)
{
    return repo->password[0] == '\0';
}

/* Returns 1 if PPN 0.3.0 can use it, or 2 if it has a certificate or a location that 0.3.0 refuses. */
int restic_repository_version(const struct restic_repository *repo);

#define RESTIC_DOWNLOAD_READ_ONLY                                                                  \
    "%.100s is on its machine's system disk, so PPN only restores from it. Choose another "        \
    "destination, or add {next} if you mean that"

/* Whether backups can only be restored from it: it is a view, or was downloaded to the system disk. */
static inline bool restic_repository_is_read_only(const struct restic_repository *repo)
{
    return restic_location_is_view(&repo->location) ||
           (repo->found_on_system_disk && !repo->system_disk);
}

/* The JSON includes the secrets, or else has "locked". Returns NULL if memory runs out. */
json_t *restic_repository_json(const struct restic_repository *repo);
/* Returns false if the object is damaged, or is from a newer version. */
bool restic_repository_read(const json_t *object, struct restic_repository *repo);
void restic_repository_key(const char *location, char key[static RESTIC_REPOSITORY_KEY_TEXT]);
