// SPDX-License-Identifier: ISC
#pragma once

/* The options of ppn run and ppn explain, collected as the JSON body of their request. */

#include "cli/common/cli.h"
#include "lib/base/id.h"

struct run_request {
    json_t *body, *keys, *ports;
    const char *user_data; /* the path of the user data file */
    bool wait_ready, dry_run, id_given, password, alone;
    char id[PPN_UUID_TEXT];
    /* If this is set, it gets the node's refusal or failure, which is then not printed. */
    struct api_client_failure *failure;
};

extern const struct cli_option run_request_options[];

/* Moves what these options gave into `ask`, which must be all zeros except for dry_run. Always call
 * run_request_free afterwards. */
void run_request_begin(struct cli *cli, struct run_request *ask);
void run_request_free(struct run_request *ask);

/* Adds the image, unless that is NULL, and the keys and the password. If it returns false,
 * cli->exit has the exit code. */
bool run_request_finish(struct cli *cli, struct run_request *ask, const char *image);

/* Does what ppn run does, and returns its exit code. If `made` is not NULL it gets the new VM,
 * which the caller releases, and the caller prints the next steps. */
int run_request_send(struct cli *cli, struct run_request *ask, json_t **made);

/* Sets a field of the body, and takes ownership of `value`. Exits if `value` is NULL. */
void run_request_set(struct run_request *ask, const char *key, json_t *value);
