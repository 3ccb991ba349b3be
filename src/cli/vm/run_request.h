// SPDX-License-Identifier: ISC
#pragma once

/* The options of ppn run and ppn explain, collected as the JSON body of their request. */

#include "base/id.h"
#include "cli/common/cli.h"

struct run_request {
    json_t *body, *keys, *ports;
    const char *user_data; /* the file */
    bool wait_ready, dry_run, id_given, password, alone;
    char id[PPN_UUID_TEXT];
};

/* Reads the arguments into `ask`, which must be all zeros except for dry_run. After false,
 * cli->exit has the exit code. Always call run_request_free afterwards. */
bool run_request_read(struct cli *cli, struct run_request *ask, int argc, char **argv);
void run_request_free(struct run_request *ask);

/* Sets a field of the body, and takes over `value`. Exits if that is NULL. */
void run_request_set(struct run_request *ask, const char *key, json_t *value);
