// SPDX-License-Identifier: ISC
#pragma once

/* Runs ppn-app in a guest. The commands are fixed, and all values are sent in the tar. Each
 * function prints any error, and returns an exit code. */

#include "cli/app/up_tar.h"

enum { UP_GUEST_LINES_MAX = 16384 }; /* per response; later lines are dropped */

/* These functions append texts to an array, without control characters. The first lists the
 * settings that have a value. The second lists the changes that the files would make. It also sets
 * free_bytes, and marks a file as wanted only if the guest does not have it. */
int up_guest_settings(struct cli *cli, const json_t *vm, json_t *names);
int up_guest_plan(struct cli *cli, const json_t *vm, struct up_files *files, json_t *changes);

/* Shows the guest's output, and returns when the app answers. */
int up_guest_apply(struct cli *cli, const json_t *vm, const struct up_files *files);

/* Appends objects with "user" and "password". */
int up_guest_logins(struct cli *cli, const json_t *vm, json_t *logins);
/* Appends the lines of the runner's "identify", which describe the guest's Compose project and the
 * one in `files`. */
int up_guest_identify(struct cli *cli, const json_t *vm, const struct up_files *files,
                      json_t *lines);
