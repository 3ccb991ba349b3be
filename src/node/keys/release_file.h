// SPDX-License-Identifier: ISC
#pragma once

/* The file STATE/release stores the key settings, this machine's release key and its shares.
 * STATE/sealing does the same for the sealing key. Each file belongs to the machine, not to its
 * identity, so `ppn-node --rejoin` leaves no second one behind.
 *
 * The file has two halves of a fixed size with the same content. Each is overwritten in place and
 * synced before the other. So a change needs no free space, survives a power cut, and leaves no
 * erased key in a block that was freed.
 *
 *   half  BLAKE2b-256 of the rest, generation (8 bytes), size (4), wire_keys_stored_encode, zeros */

#include "lib/base/error.h"
#include "lib/os/os_file.h"
#include "pool/keys/keys_data.h"

struct node_release_file {
    char directory[OS_PATH_MAX], path[OS_PATH_MAX];
    uint64_t generation;
    uint32_t older; /* the half that is written first */
    bool in_sync;   /* both halves have this generation */
};

/* Returns NOT_FOUND if there is no file, CORRUPT if both halves are damaged, and VERSION if a later
 * release wrote it. After the first two errors the file may still be written. */
enum ppn_error node_release_read(struct node_release_file *file, const char *state_dir,
                                 const char *name, struct keys_stored *stored,
                                 struct ppn_failure *failure) PPN_CHECK;
/* Blocks. It returns OK if at least one half reached the disk. */
enum ppn_error node_release_write(struct node_release_file *file, const struct keys_stored *stored,
                                  struct ppn_failure *failure) PPN_CHECK;
