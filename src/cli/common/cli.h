// SPDX-License-Identifier: ISC
#pragma once

/* ppn, the command line: a table of subcommands, each a client of the node's API. Data goes to
 * standard output, everything else to standard error. */

#include <getopt.h>
#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "api/api_client.h"
#include "base/error.h"
#include "base/facts.h"

/* Exit codes; documented in ppn(1), and never renumbered. */
enum cli_exit {
    CLI_OK,
    CLI_FAILED,      /* anything not below */
    CLI_USAGE,       /* the command line was wrong */
    CLI_NO_DAEMON,   /* ppn-node does not answer on the socket */
    CLI_REFUSED,     /* refused, not allowed, or no node can take it */
    CLI_NOT_FOUND,   /* no such VM, node or image */
    CLI_TIMEOUT,     /* not finished in time; it may still finish */
    CLI_UNSUPPORTED, /* this ppn-node cannot do it */
    CLI_PROBLEMS     /* ppn doctor found problems, ppn log --verify a broken log */
};

#define CLI_DEFAULT_SOCKET "/run/ppn/ppn.sock"

struct cli {
    const char *socket;
    const char *own_socket;    /* the socket of this machine's node */
    const char *node;          /* HOST[:PORT] of --node; NULL: this machine's */
    const char *node_key;      /* the admin key of --key before the command */
    struct cli_tunnel *tunnel; /* to that node */
    bool json;
    bool force;             /* --force: see cli_own_key */
    bool colour;            /* on standard output */
    bool progress;          /* standard error is a terminal */
    bool terminal;          /* standard output is one */
    struct api_client *api; /* opened on first use */
    const struct cli_command *command;
    int exit; /* the exit code, if an option set one: usage or help */
};

/* The sections of ppn --help, in their order. */
enum cli_group {
    CLI_GROUP_EVERYDAY,
    CLI_GROUP_VMS,
    CLI_GROUP_REACH,
    CLI_GROUP_MACHINES,
    CLI_GROUP_MEMBERS,
    CLI_GROUP_KEYS,
    CLI_GROUP_COUNT
};

struct cli_command {
    const char *name;
    const char *synopsis; /* arguments and options */
    const char *summary;  /* one line */
    const char *options;  /* the lines of its help, or "" */
    int (*run)(struct cli *cli, int argc, char **argv);
    enum cli_group group;
    const char *examples; /* whole command lines, each with its newline; at least one */
    /* What the shell offers for each argument, with bars between them: "/v1/vms|/v1/nodes". A last
     * "..." repeats the one before it. cli_complete.c has the words. May be NULL. */
    const char *complete;
};

/* The table of commands, ended by NULL, and the lookup by name. */
extern const struct cli_command *const cli_commands[];
const struct cli_command *cli_find(const char *name);

/* The whole program; argv as of main(). */
int cli_main(int argc, char **argv);

/* ---- options ---- */

/* Each subcommand has a table of options. Those without a short form use values from CLI_LONG
 * on. */
enum { CLI_LONG = 256 };

#define CLI_COMMON_OPTIONS                                                                         \
    {"socket", required_argument, NULL, 'S'}, {"json", no_argument, NULL, 'J'},                    \
        {"help", no_argument, NULL, 'h'},                                                          \
    {                                                                                              \
        NULL, 0, NULL, 0                                                                           \
    }

/* Options of commands that may sign with the key of the node. */
#define CLI_SIGNING_OPTIONS {"force", no_argument, NULL, 'F'}, CLI_COMMON_OPTIONS

/* getopt_long that takes the common options by itself. -1 at the end or when cli->exit was set
 * (>= 0): then the subcommand returns cli->exit at once. */
int cli_getopt(struct cli *cli, int argc, char **argv, const char *letters,
               const struct option *options);

/* True when no option failed and min..max arguments are left; else says what was expected. */
bool cli_arguments(struct cli *cli, int argc, int min, int max);

/* Usage error with a text; returns CLI_USAGE. */
int cli_usage(struct cli *cli, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* "90", "90s", "15m", "1h", "2d": seconds. */
bool cli_parse_seconds(const char *text, uint32_t *seconds);
bool cli_parse_count(const char *text, uint32_t min, uint32_t max, uint32_t *count);
/* Splits "key=value" in place; false without '='. */
bool cli_split_pair(char *text, char **key, char **value);

/* A file of at most max bytes, or standard input for "-". *bytes ends in a NUL; the caller frees.
 * False: it printed why. */
bool cli_read_file(const char *path, size_t max, char **bytes, size_t *size);

/* The list "ports" of "/v1/ports", and so on. NULL after an error, which is not printed. */
json_t *cli_fetch_list(struct cli *cli, const char *target);
/* Whether `typed` is the name or id of this VM. */
bool cli_vm_meant(const json_t *vm, const char *typed);
/* That VM as this machine lists it now; the caller releases it. NULL: it is not listed. */
json_t *cli_vm_listed(struct cli *cli, const char *typed);
/* Whether the node with this id, or the one that has this VM, announces the feature
 * (base/features.h). */
bool cli_node_has(struct cli *cli, const char *id, uint32_t feature);
bool cli_host_has(struct cli *cli, const json_t *vm, uint32_t feature);

/* A new UUID version 7 (RFC 9562, 5.7). */
void cli_new_request_id(struct ppn_request_id *id);

/* ---- the API ---- */

/* The whole answer as JSON (caller releases), and as text when text is not NULL (caller frees).
 * NULL: the error was printed, and *code is the exit code. body is released. */
json_t *cli_call(struct cli *cli, enum api_method method, const char *target, json_t *body,
                 char **text, int *code);

/* Prints an error on standard error (or as JSON with --json on a stream) and returns its exit
 * code. */
int cli_failed(struct cli *cli, const struct api_client_failure *failure);
/* The same for a failure that arose in this program. */
int cli_admin_failed(struct cli *cli, enum ppn_error error, const struct ppn_failure *failure);
int cli_exit_code(enum ppn_error error);

/* The client, opened once; ends the program when out of memory. */
struct api_client *cli_api(struct cli *cli);

/* "/v1/<folder>/<name><rest>", name percent-encoded. */
bool cli_target(char *target, size_t capacity, const char *folder, const char *name,
                const char *rest);

/* Makes a call and returns the exit code. Prints the answer only with --json. */
int cli_simple(struct cli *cli, enum api_method method, const char *target, json_t *body,
               json_t **answer);

/* One line of JSON on standard output; takes `answer` over. */
void cli_print_json(json_t *answer);
/* Tells if the answer says that the VM's copy lacks the change. cli_simple does that by itself. */
void cli_copy_warning(const json_t *answer);
/* Flushes standard output; CLI_FAILED when that failed (a full disk, a closed pipe). */
int cli_finish(int code);

/* ---- subcommands ---- */

int cmd_run(struct cli *cli, int argc, char **argv);
int cmd_explain(struct cli *cli, int argc, char **argv);
int cmd_ps(struct cli *cli, int argc, char **argv);
int cmd_show(struct cli *cli, int argc, char **argv);
int cmd_rm(struct cli *cli, int argc, char **argv);
int cmd_trash(struct cli *cli, int argc, char **argv);
int cmd_publish(struct cli *cli, int argc, char **argv);
int cmd_unpublish(struct cli *cli, int argc, char **argv);
int cmd_vms_off(struct cli *cli, int argc, char **argv);
int cmd_logs(struct cli *cli, int argc, char **argv);
int cmd_console(struct cli *cli, int argc, char **argv);
int cmd_ssh(struct cli *cli, int argc, char **argv);
int cmd_shell(struct cli *cli, int argc, char **argv);
int cmd_exec(struct cli *cli, int argc, char **argv);
int cmd_ssh_config(struct cli *cli, int argc, char **argv);
int cmd_cp(struct cli *cli, int argc, char **argv);
int cmd_nodes(struct cli *cli, int argc, char **argv);
int cmd_why(struct cli *cli, int argc, char **argv);
int cmd_cordon(struct cli *cli, int argc, char **argv);
int cmd_uncordon(struct cli *cli, int argc, char **argv);
int cmd_set(struct cli *cli, int argc, char **argv);
int cmd_rekey(struct cli *cli, int argc, char **argv);
int cmd_leave(struct cli *cli, int argc, char **argv);
int cmd_status(struct cli *cli, int argc, char **argv);
int cmd_doctor(struct cli *cli, int argc, char **argv);
int cmd_joins(struct cli *cli, int argc, char **argv);
int cmd_admit(struct cli *cli, int argc, char **argv);
int cmd_deny(struct cli *cli, int argc, char **argv);
int cmd_revoke(struct cli *cli, int argc, char **argv);
int cmd_rights(struct cli *cli, int argc, char **argv);
int cmd_device(struct cli *cli, int argc, char **argv);
int cmd_devices(struct cli *cli, int argc, char **argv);
int cmd_invite(struct cli *cli, int argc, char **argv);
int cmd_invites(struct cli *cli, int argc, char **argv);
int cmd_key(struct cli *cli, int argc, char **argv);
int cmd_authority(struct cli *cli, int argc, char **argv);
int cmd_admins(struct cli *cli, int argc, char **argv);
int cmd_admin(struct cli *cli, int argc, char **argv);
int cmd_recover(struct cli *cli, int argc, char **argv);
int cmd_policy(struct cli *cli, int argc, char **argv);
int cmd_sign(struct cli *cli, int argc, char **argv);
int cmd_seal(struct cli *cli, int argc, char **argv);
int cmd_log(struct cli *cli, int argc, char **argv);
int cmd_image(struct cli *cli, int argc, char **argv);
int cmd_events(struct cli *cli, int argc, char **argv);
