// SPDX-License-Identifier: ISC
#pragma once

/* The file in ~/.config/ppn in which `ppn backup` creates the SSH key for a destination. */

#include <stdlib.h>
#include <string.h>

#include "lib/os/os_file.h"
#include "services/backup/restic/restic_repository.h"

#define RESTIC_KEY_FILE "backup-ssh-key"

/* Gets the `ssh_key_id` of the key in the file. Returns false if it cannot be read. */
static inline bool restic_key_file_id(const char *path, char id[static RESTIC_REPOSITORY_KEY_TEXT])
{
    uint8_t *bytes;
    size_t size;
    if (os_file_read(path, RESTIC_SSH_TEXT_MAX, &bytes, &size, NULL) != PPN_OK)
        return false;

    restic_repository_key((const char *)bytes, id);
    explicit_bzero(bytes, size);
    free(bytes);
    return true;
}
