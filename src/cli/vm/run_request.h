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

/* Further options of a command that makes a VM. Their values begin at RUN_MORE_OPTIONS, and their
 * table ends with an empty entry. `take` returns an exit code. */
enum { RUN_MORE_OPTIONS = 8 * CLI_LONG };
struct run_more {
    const struct option *options;
    int (*take)(struct cli *cli, int letter, void *context);
    void *context;
};

/* The two halves of run_request_read. The first reads the options; `more` may be NULL. The second
 * adds the image, unless that is NULL, and the keys and the password. */
bool run_request_options(struct cli *cli, struct run_request *ask, int argc, char **argv,
                         const struct run_more *more);
bool run_request_finish(struct cli *cli, struct run_request *ask, const char *image);

/* Does what ppn run does, and returns its exit code. If `made` is not NULL it gets the new VM, which
 * the caller releases, and the hints on how to go on are left to the caller. */
int run_request_send(struct cli *cli, struct run_request *ask, json_t **made);

/* Sets a field of the body, and takes over `value`. Exits if that is NULL. */
void run_request_set(struct run_request *ask, const char *key, json_t *value);
