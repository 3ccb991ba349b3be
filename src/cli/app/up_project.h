// SPDX-License-Identifier: ISC
#pragma once

/* Tells whether a VM holds the Compose project that ppn up was given, or a different one. The rules
 * are in docs/reference/apps.md. */

#include "cli/app/up_files.h"

struct up_project_match {
    bool same_file; /* the VM was last set up from this file */
    bool same_project;
};

/* Asks the guest. `named` is true if the user chose the VM. Prints any error, and returns an exit
 * code. */
int up_project_compare(struct cli *cli, const json_t *vm, const struct up_source *source,
                       const struct up_files *files, bool named, struct up_project_match *match);
