// SPDX-License-Identifier: ISC
#pragma once

/* The offer to switch encryption on. `state` is the answer of GET /v1/encryption, and may be NULL. */

#include "cli/common/cli.h"

/* Whether this machine could give the pool its first key. */
bool cli_encryption_may_offer(const json_t *state);

/* Asks on the terminal. Enter means yes once two own machines can unlock each other. The end of the
 * input means no. */
bool cli_encryption_ask(const json_t *state);

/* Whether a person reads the output, and can answer a question. */
bool cli_encryption_is_interactive(const struct cli *cli);

/* Returns the state for cli_encryption_ask_after_join, or NULL if nobody could answer a question. */
json_t *cli_encryption_before_join(struct cli *cli);
/* Asks only if the pool has got its second own machine since `before`. */
bool cli_encryption_ask_after_join(struct cli *cli, const json_t *before);
