// SPDX-License-Identifier: ISC
#pragma once

/* Tags on the command line, and the labels that people mistake for them. */

#include "cli/common/cli.h"
#include "lib/model/tags.h"

/* An option that adds a tag, or several with commas between them, to this array of cli->body. */
#define CLI_TAGS(name) .take = cli_tags_take, .key = (name)
int cli_tags_take(const struct cli_arg *arg);

/* Formats an array of tags as "db,shop". */
const char *cli_tags_text(const json_t *tags, char text[static PPN_TAGS_TEXT_MAX + 1]);

/* --tag, --untag and --no-tag of ppn change. */
extern const struct cli_option cli_tag_edit_options[];
/* Replaces what these options have put into cli->body with the VM's new list of tags. Returns an
 * exit code. */
int cli_tags_edit(struct cli *cli, const char *vm);

/* Warns if no machine has all of these labels, which may be NULL. */
void cli_warn_about_labels(struct cli *cli, const char *vm, json_t *labels);
