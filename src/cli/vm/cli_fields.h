// SPDX-License-Identifier: ISC
#pragma once

/* The options and the lines of `ppn show` that come from the table of a VM's fields. */

#include "cli/common/cli.h"
#include "lib/model/field.h"

/* An option that sets the VM's field with this key, and is checked by that field's rules. */
#define CLI_FIELD(name) .take = cli_field_take, .key = (name)
int cli_field_take(const struct cli_arg *arg);

#define CLI_CPU_TYPES    "host Nehalem Westmere SandyBridge IvyBridge Haswell Broadwell"
#define CLI_CPU_PROFILES "standard windows"

/* The options for sizes; for all fields that can change; and for the same fields with help texts
 * that suit a VM created from another. */
extern const struct cli_option cli_size_options[], cli_change_options[], cli_clone_options[];
extern const struct cli_option cli_lan_options[], cli_tuning_options[];

/* A line for each field that has a heading and is not zero. */
void cli_fields_show(const struct cli *cli, const json_t *vm);
/* Formats a field's value for people. */
void cli_field_text(const struct ppn_field *field, const json_t *value, char *text,
                    size_t capacity);
