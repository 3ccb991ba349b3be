// SPDX-License-Identifier: ISC
#pragma once

/* The options and the lines of `ppn show` that come from the table of a VM's fields. */

#include "base/field.h"
#include "cli/common/cli.h"

enum {
    CLI_FIELD = 2 * CLI_LONG,                  /* plus its row: the value of a field's option */
    CLI_FIELD_NO = CLI_FIELD + PPN_FIELDS_MAX, /* the same for --no-OPTION */
    CLI_FIELD_OPTIONS_MAX = 2 * PPN_FIELDS_MAX + 32, /* with a command's own */
    CLI_FIELD_NAME = 32
};

enum cli_fields_use {
    CLI_FIELDS_RUN,    /* those of a request */
    CLI_FIELDS_CHANGE, /* those that can be changed; --no-OPTION clears one */
    CLI_FIELDS_RESIZE  /* the numbers among those */
};

struct cli_field_options {
    struct option list[CLI_FIELD_OPTIONS_MAX];
    char negations[PPN_FIELDS_MAX][CLI_FIELD_NAME];
};

/* The options of the fields, and then `own`, which has the end. */
void cli_field_options(struct cli_field_options *options, enum cli_fields_use use,
                       const struct option *own);

/* Puts the option of a field, or -m, with its optarg into a request. Returns the exit code. */
int cli_field_take(struct cli *cli, int letter, json_t *body);

/* A line for each field that has a heading and is not zero. */
void cli_fields_show(const struct cli *cli, const json_t *vm);
/* The value for people. */
void cli_field_text(const struct ppn_field *field, const json_t *value, char *text,
                    size_t capacity);
