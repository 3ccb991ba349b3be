// SPDX-License-Identifier: ISC
#pragma once

/* The declaration of a command. Its parser, its help, its completion and its options in ppn(1) all
 * come from here. ../README.md has an example. */

#include <jansson.h>
#include <limits.h>
#include <stdint.h>

enum { CLI_OPTIONS_MAX = 96, CLI_OPTION_NAME = 32, CLI_MANY = INT_MAX };

/* One use of an option on the command line. */
struct cli_arg {
    struct cli *cli;
    const struct cli_option *option;
    const char *name; /* the long name without dashes, or "" */
    char *value;      /* NULL if the option has no value */
};

/* A row of a command's table, which ends with {0}. The parser fills each destination that is set. */
struct cli_option {
    /* As the help shows it: "--yes", "-r" or "-m, --memory SIZE". Without a dash, the row describes
     * an argument or a subcommand: "rm NAME". */
    const char *usage;
    const char *help;     /* if NULL, the option is accepted but not shown */
    const char *alias;    /* a name on recovery sheets or of a setting; it is not listed */
    const char *complete; /* choices for the value, or after the subcommand; see cli_complete.h */

    bool *flag;        /* is set to true */
    const char **text; /* receives the value */
    const char *key;   /* this field of cli->body gets the value, unless the row has `take` */
    const char *json;  /* the field gets this JSON instead */
    json_t **object;   /* used instead of cli->body; the command releases it */

    int (*take)(const struct cli_arg *arg); /* checks and stores the value; returns an exit code */
    uint32_t *number, min, max;             /* for CLI_NUMBER and CLI_TIME, which also take `key` */
    struct cli_keys *keys;                  /* for CLI_KEYS */
    const char *error; /* message for a bad value or, with `json`, for a conflicting value */

    /* Includes the rows of another table. If two rows declare the same option, the first is
     * used. */
    const struct cli_option *include;
    bool hidden; /* the included rows are not shown */
};

#define CLI_NUMBER(least, most) .take = cli_take_number, .min = (least), .max = (most)
#define CLI_TIME(least, most)   .take = cli_take_time, .min = (least), .max = (most)
#define CLI_YES_OPTION(yes)     {"--yes", "do not ask for confirmation", .flag = (yes)}

/* Stores one use of an option in all destinations of its row. Returns an exit code. */
int cli_take_option(const struct cli_arg *arg);

int cli_take_number(const struct cli_arg *arg);
int cli_take_time(const struct cli_arg *arg);  /* in seconds; the row needs `error` */
int cli_take_label(const struct cli_arg *arg); /* adds KEY=VALUE to the field "labels" */
int cli_take_json(const struct cli_arg *arg);  /* what a row with `key` does without `take` */
/* Sets the row's field, and takes ownership of `value`. Returns an exit code. */
int cli_put(const struct cli_arg *arg, json_t *value);

enum cli_order {
    CLI_OPTIONS_ANYWHERE,
    CLI_OPTIONS_FIRST, /* the first argument ends the options */
    CLI_OPTIONS_MIXED  /* mixed with another program's; the command calls cli_read_options itself */
};

struct cli_command {
    const char *name, *synopsis, *summary;
    int (*run)(struct cli *cli);      /* returns the exit code */
    const struct cli_option *options; /* may be NULL */
    enum cli_order order;
    struct {
        int min, max;
        /* The completion choices for each argument, separated by bars: "/v1/vms|/v1/nodes". A final
         * "..." repeats the previous choice. May be NULL. */
        const char *complete;
    } arguments;
    const char *note;     /* a paragraph below the options, or NULL */
    const char *examples; /* at least one command line, each ending in a newline */
};

#define CLI_COMMAND(symbol, ...) const struct cli_command symbol = {__VA_ARGS__}

/* All rows of a command, with their usage strings parsed. The command's own rows come first,
 * followed by those that every command has. */
struct cli_rows {
    size_t own, count;
    struct cli_row {
        struct cli_option option;
        char letter, name[CLI_OPTION_NAME]; /* empty if the option has no such form */
        const char *value;                  /* such as "SIZE"; NULL if the option has no value */
    } list[CLI_OPTIONS_MAX];
};

void cli_list_rows(struct cli *cli, const struct cli_command *command, struct cli_rows *rows);
/* Returns the row for "--memory", "--memory=1G", "-m", an alias or the subcommand "rm", or NULL. */
const struct cli_row *cli_find_row(const struct cli_rows *rows, const char *word);

/* Reads the options and sets cli->args; argv[0] is the command's name. Returns false after an error
 * or --help, and cli->exit is then the exit code. */
bool cli_read_options(struct cli *cli, const struct cli_command *command, int argc, char **argv);
/* Makes os_time_text.h print and parse times in the pool's zone (services/zone/zone.h), unless the user has
 * set TZ. cli_execute calls it; a command that keeps running calls it again. */
void cli_follow_zone(const struct cli *cli);
/* Reads the options, counts the arguments and runs the command. Destinations are static, so a
 * process runs each command at most once. Returns the exit code. */
int cli_execute(struct cli *cli, const struct cli_command *command, int argc, char **argv);
