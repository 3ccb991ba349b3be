// SPDX-License-Identifier: ISC
#pragma once

/* The code that ppn app, ppn folder and ppn up share. A status is the response to GET
 * /v1/vms/VM/app. */

#include "cli/common/cli.h"

/* Requests "/app" or "/logins" of a VM, as cli_call does. It fails if the app is too old. */
json_t *app_get(struct cli *cli, const char *vm, const char *route, int *code);
/* Runs an action, and returns its answer as cli_call does. */
json_t *app_ask(struct cli *cli, const char *vm, const char *action, json_t *fields, int *code);
/* Runs an action, and prints its answer if `print`. Returns an exit code. */
int app_act(struct cli *cli, const char *vm, const char *action, json_t *fields, bool print);

void app_print_status(const struct cli *cli, const json_t *status);
/* Leaves out the entries of the kind `except`. */
void app_print_entries(const struct cli *cli, const json_t *status, const char *except);
/* Prints the entries and the files in an action's answer. */
void app_print_lists(const json_t *result);
/* Prints entries of the change log of shared folders, which come newest first. */
void app_print_log(const json_t *entries);
void app_print_jobs(const json_t *status);
void app_print_result(const json_t *result);
void app_print_logins(const json_t *logins);
