// SPDX-License-Identifier: ISC
#pragma once

/* ppn, the command line: a table of subcommands, each a client of the node's API. Data goes to
 * standard output, everything else to standard error. */

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "api/api_client.h"
#include "lib/base/error.h"
#include "lib/model/facts.h"
#include "cli/common/cli_command.h"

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
    bool json_failures;     /* PPN_FAILURES=json: see cli_fail */
    bool force;             /* --force: see cli_own_key */
    bool colour;            /* on standard output */
    bool progress;          /* standard error is a terminal */
    bool terminal;          /* standard output is one */
    struct api_client *api; /* opened on first use */
    const struct cli_command *command;
    const char *location; /* "FILE:LINE" that error messages refer to, or NULL */
    char **args; /* its arguments without the options, ended by NULL */
    int arg_count;
    json_t *body;            /* the fields that its options have set; cli_execute releases it */
    bool help, socket_given; /* --help or --socket stood after the command */
    int exit;                /* the exit code, if an option set one: usage or help */
};

/* A command by its place in ppn --help --all, or by its name. NULL: there is none. */
const struct cli_command *cli_command_at(size_t index);
const struct cli_command *cli_find(const char *name);
/* Other commands run these two. */
extern const struct cli_command cli_recover, cli_status;

/* The whole program; argv as of main(). */
int cli_main(int argc, char **argv);

/* ---- options ---- */

/* True when no option failed and min..max arguments are left; else says what was expected. */
bool cli_arguments(struct cli *cli, int min, int max);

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

/* The answer to a GET. NULL after an error, which is not printed. */
json_t *cli_fetch(struct cli *cli, const char *target);
/* The list "ports" of "/v1/ports", and so on; likewise. */
json_t *cli_fetch_list(struct cli *cli, const char *target);
/* Whether `typed` is the name or id of this VM. */
bool cli_vm_meant(const json_t *vm, const char *typed);
/* That VM as this machine lists it now; the caller releases it. NULL: it is not listed. */
json_t *cli_vm_listed(struct cli *cli, const char *typed);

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
