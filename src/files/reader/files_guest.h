// SPDX-License-Identifier: ISC
#pragma once

/* The parts of ppn-files. They block. All that libguestfs returns comes from a kernel that has parsed
 * the guest's disk, so none of it is trusted. */

#include <guestfs.h>
#include <stdbool.h>

#include "base/error.h"
#include "files/reader/files_protocol.h"

enum { FILES_VOLUMES_MAX = 64, FILES_VOLUME_NAME = 128 };

struct files_volume {
    char device[FILES_VOLUME_NAME], options[FILES_VOLUME_NAME];
    /* The guest's mount point, or "/@" and a name for a volume that the guest does not mount. */
    char path[FILES_VOLUME_NAME];
    bool apart;                 /* it has such a name, and is mounted alone */
    struct ppn_failure failure; /* of its last mount */
};

struct files_guest {
    guestfs_h *g;
    struct files_volume volumes[FILES_VOLUMES_MAX]; /* a mount point precedes those below it */
    unsigned count;
    bool has_root; /* else "/" has nothing but the volumes */
    bool mounted;
    const struct files_volume *alone; /* the volume that is mounted; NULL: the guest's own tree */
    struct ppn_failure failure;       /* of the present request */
};

/* Starts qemu-nbd and libguestfs. After a failure it prints why, and ends the program. */
guestfs_h *files_launch(const char *folder, bool encrypted);

/* Finds the volumes, and where the guest mounts them. */
void files_volumes_find(struct files_guest *guest);
/* Mounts what `path` lies in, and returns the path there. With `whole`, all below it must be
 * readable too. NULL: see guest->failure. */
const char *files_volumes_enter(struct files_guest *guest, const char *path, bool whole);

/* Sends the data of the answer. `path` is absolute, and has no empty part. */
enum ppn_error files_answer(struct files_guest *guest, enum files_verb verb,
                            const char *path) PPN_CHECK;

/* Sends one or more packets of this kind, or ends the program. */
void files_send(uint8_t kind, const void *bytes, size_t size);
/* Sets guest->failure from the last error of libguestfs, which arose at `path`. */
enum ppn_error files_fail(struct files_guest *guest, const char *path);
/* Frees a list of libguestfs. NULL is allowed. */
void files_free_list(char **list);
