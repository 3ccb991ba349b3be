// SPDX-License-Identifier: ISC
#pragma once

/* The shared code of all commands that start a task on a node and follow it. */

#include "base/id.h"
#include "cli/common/cli.h"

/* How a command follows its task. Starts as all zeros. */
struct cli_task {
    bool detach;   /* --detach: print the id and do not wait */
    bool yes;      /* --yes: do not ask */
    bool cancels;  /* the command cancels the task, so "cancelled" counts as success */
    bool attended; /* the task ends with the command, so Ctrl-C gives no hint */
    bool quiet;    /* the command prints the outcome itself, also with --json; errors are printed */
};

#define CLI_DETACH_OPTION(task)                                                                    \
    {"--detach", "print the task ID and return without waiting", .flag = &(task)->detach}
#define CLI_TASK_OPTIONS(task) CLI_YES_OPTION(&(task)->yes), CLI_DETACH_OPTION(task)
/* For a task that asks no question. Scripts may give --yes all the same. */
#define CLI_DETACH_OPTIONS(task) {"--yes", .flag = &(task)->yes}, CLI_DETACH_OPTION(task)

/* Asks "QUESTION [y/N]" on the terminal, unless `yes`. Returns CLI_OK to go on. Otherwise it has
 * said that nothing was done, and without a terminal that --yes is needed. */
int cli_confirm(struct cli *cli, bool yes, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Adds a new "id" to `body` (taken over; may be NULL) unless it has one, posts it to `target`, and
 * follows the task that the answer names. An answer without a task counts as finished work. Returns
 * the exit code. `finished` may be NULL; else it gets the task as last seen (or that other answer),
 * or NULL, and the caller releases it. */
int cli_task_run(struct cli *cli, const struct cli_task *task, const char *target, json_t *body,
                 json_t **finished);
/* The same for /v1/vms/VM/ACTION. */
int cli_task_run_on(struct cli *cli, const struct cli_task *task, const char *vm,
                    const char *action, json_t *body, json_t **finished);

/* Shows the steps, notes and progress of `begun` (a task of an answer) until it ends, and then the
 * "message" of its result, or with --json {"task":...}. Connects again by itself when a daemon
 * restarts or a link is cut. Ctrl-C ends the program and leaves the task running. */
int cli_task_follow(struct cli *cli, const struct cli_task *task, const json_t *begun,
                    json_t **finished);

/* Tells the program that runs ppn that --yes would do it. False: a person has to be told. */
bool cli_needs_yes(const struct cli *cli);
