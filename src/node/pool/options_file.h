// SPDX-License-Identifier: ISC
#pragma once

/* The file access that parsing the options of ppn-node needs: reading the settings file, testing
 * whether a path exists, and reading the invite. */

#include "lib/input/invite.h"
#include "lib/input/setting.h"

struct node_options_file {
    uint8_t *bytes; /* the caller frees these bytes */
    size_t size;
    bool regular;
};

/* Reads a whole file or pipe; a folder reads as empty. Fails with NOT_FOUND, which sets errno, or
 * with TOO_BIG or NO_MEMORY. */
enum ppn_error node_options_file_read(const char *path, size_t max, struct node_options_file *file,
                                      struct ppn_failure *failure) PPN_CHECK;

/* Release 0.2.0 read quotes and a trailing comment as part of a path, and created that folder.
 * Returns true if the setting is such a path and the folder may exist. It must then be read
 * literally, or the node would lose its keys and VMs. */
bool node_options_path_as_written(const struct input_setting *setting);

/* Whether the folder may hold a node's keys. In case of doubt it returns true. */
bool node_options_has_node(const char *state_dir);

/* Reads the invite from `token`, which is the text itself or @FILE. Errors: NOT_FOUND if the file
 * cannot be read, INVALID, TOO_BIG, VERSION. */
enum ppn_error node_options_invite(const char *token, char invite[static INPUT_INVITE_MAX + 1],
                                   struct ppn_failure *failure) PPN_CHECK;

/* The same for the text on standard input. */
enum ppn_error node_options_invite_piped(char invite[static INPUT_INVITE_MAX + 1],
                                         struct ppn_failure *failure) PPN_CHECK;
