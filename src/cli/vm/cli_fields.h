// SPDX-License-Identifier: ISC
#pragma once

/* The options and the lines of `ppn show` that come from the table of a VM's fields. */

#include "base/field.h"
#include "cli/common/cli.h"

enum {
    CLI_FIELD = 2 * CLI_LONG,                        /* getopt returns this plus the field's row */
    CLI_FIELD_NO = CLI_FIELD + PPN_FIELDS_MAX,       /* the same for --no-OPTION */
    CLI_FIELD_OPTIONS_MAX = 2 * PPN_FIELDS_MAX + 32, /* including a command's own */
    CLI_FIELD_NAME = 32
};

enum cli_fields_use {
    CLI_FIELDS_RUN,    /* the fields of a request for a new VM */
    CLI_FIELDS_CHANGE, /* those that can be changed; --no-OPTION clears one */
    CLI_FIELDS_RESIZE  /* the changeable numbers and sizes */
};

struct cli_field_options {
    struct option list[CLI_FIELD_OPTIONS_MAX];
    char negations[PPN_FIELDS_MAX][CLI_FIELD_NAME];
};

/* Lists the options of the fields, followed by `own`, which must end with the empty entry. */
void cli_field_options(struct cli_field_options *options, enum cli_fields_use use,
                       const struct option *own);

/* Puts the option of a field, or -m, with its optarg into a request. Returns the exit code. */
int cli_field_take(struct cli *cli, int letter, json_t *body);

/* A line for each field that has a heading and is not zero. */
void cli_fields_show(const struct cli *cli, const json_t *vm);
/* Formats a field's value for people. */
void cli_field_text(const struct ppn_field *field, const json_t *value, char *text,
                    size_t capacity);
