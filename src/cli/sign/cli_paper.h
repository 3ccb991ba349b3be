// SPDX-License-Identifier: ISC
#pragma once

/* The recovery phrase, from which the pool key for encrypted disks is derived. Its words come only
 * from the terminal, without echo, and never leave this process. */

#include "admission/crypto.h"
#include "cli/common/cli.h"
#include "keys/vm_key.h"

enum { CLI_PAPER_TRIES = 3 };

struct cli_paper {
    struct admission_key key; /* the public half of the recovery key */
    struct keys_pool_secret secret;
};

/* Asks for the words, again after a typing error. From then on the process dumps no core, and locks
 * as much of its memory as it may. Returns an exit code, and has printed the error. Wipe *paper. */
int cli_paper_ask(struct cli *cli, struct cli_paper *paper);

/* Shows a new recovery phrase, and has the user type it back. */
int cli_paper_new(struct cli *cli, struct cli_paper *paper);

/* PUTs the secret. *answer, which the caller releases, is NULL after an error. */
int cli_paper_send(struct cli *cli, const struct cli_paper *paper, const char *target,
                   json_t **answer);
