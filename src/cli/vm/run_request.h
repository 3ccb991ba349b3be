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

/* Fills a request that is zero but for dry_run. False: cli->exit says why. Always call
 * run_request_free afterwards. */
bool run_request_read(struct cli *cli, struct run_request *ask, int argc, char **argv);
void run_request_free(struct run_request *ask);

/* Takes the value over. Ends the program if it is NULL. */
void run_request_set(struct run_request *ask, const char *key, json_t *value);
