// SPDX-License-Identifier: ISC
#pragma once

/* The shared code of all commands that start a task on a node and follow it. */

#include "cli/common/cli.h"

/* How a command follows its task. Initialize it with zeros. */
struct cli_task {
    bool detach;   /* --detach: print the id and do not wait */
    bool yes;      /* --yes: do not ask */
    bool cancels;  /* the command cancels the task, so "cancelled" counts as success */
    bool attended; /* the task ends with the command, so Ctrl-C prints no hint */
    bool quiet;    /* the command prints the outcome itself, also with --json; errors are printed */
};

#define CLI_DETACH_OPTION(task)                                                                    \
    {"--detach", "print the task ID and return without waiting", .flag = &(task)->detach}
#define CLI_TASK_OPTIONS(task) CLI_YES_OPTION(&(task)->yes), CLI_DETACH_OPTION(task)
/* For a task that needs no confirmation. Scripts may still pass --yes. */
#define CLI_DETACH_OPTIONS(task) {"--yes", .flag = &(task)->yes}, CLI_DETACH_OPTION(task)

/* Asks "QUESTION [y/N]" on the terminal, unless `yes` is set. Returns CLI_OK to continue. Otherwise
 * it has printed that nothing was done and, if there is no terminal, that --yes is needed. */
int cli_confirm(struct cli *cli, bool yes, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Posts `body` to `target`, and follows the task that the response names. It takes ownership of
 * `body`, which may be NULL, and adds a new "id" to it unless it has one. A response without a task
 * means that the work is finished. Returns the exit code. Unless `finished` is NULL, it receives
 * the task's last known state, the response without a task, or NULL; the caller releases it. */
int cli_task_run(struct cli *cli, const struct cli_task *task, const char *target, json_t *body,
                 json_t **finished);
/* The same for /v1/vms/VM/ACTION. */
int cli_task_run_on(struct cli *cli, const struct cli_task *task, const char *vm,
                    const char *action, json_t *body, json_t **finished);

/* Shows the steps, notes and progress of the task `begun` until it ends. It then prints the
 * "message" of the result, or {"task":...} with --json. It reconnects automatically after a daemon
 * restart or a network outage. Ctrl-C ends the program and leaves the task running. */
int cli_task_follow(struct cli *cli, const struct cli_task *task, const json_t *begun,
                    json_t **finished);

/* Tells the program that runs ppn that --yes is needed. Returns false if there is no such program.
 * The caller must then print a message. */
bool cli_needs_yes(const struct cli *cli);
