// SPDX-License-Identifier: ISC
#pragma once

/* The recovery phrase, from which the pool key for encrypted disks is derived. Its words come only
 * from the terminal, without echo, and never leave this process. */

#include "admission/crypto.h"
#include "cli/common/cli.h"
#include "encryption/keys/core/vm_key.h"

enum { CLI_PHRASE_TRIES = 3 };

struct cli_phrase {
    struct admission_key key; /* the public half of the recovery key */
    struct keys_pool_secret secret, sealing;
};

/* Asks for the words, again after a typing error. From then on the process dumps no core, and locks
 * as much of its memory as it may. Returns an exit code, and has printed the error. Wipe *paper. */
int cli_phrase_ask(struct cli *cli, struct cli_phrase *phrase);

/* The same without cli_phrase_warn, because these words seal the machine. */
int cli_phrase_ask_to_seal(struct cli *cli, struct cli_phrase *phrase);

/* Like cli_phrase_ask, for the recovery key itself, with its secret half. Wipe *pair. */
int cli_phrase_ask_pair(struct cli *cli, struct admission_keypair *pair);

/* Shows a new recovery phrase, and has the user type it back. */
int cli_phrase_new(struct cli *cli, struct cli_phrase *phrase);

/* Warns before words are asked for, if the pool ever had a sealed machine and this is none. */
void cli_phrase_warn(struct cli *cli);

/* PUTs these keys, and is otherwise like the next one. */
int cli_phrase_send_keys(struct cli *cli, const struct keys_pool_secret *keys, size_t count,
                         const char *target, json_t **answer);
/* PUTs the secret, and on PPN OS the sealing key after it.
 * *answer, which the caller releases, is NULL after an error. */
int cli_phrase_send(struct cli *cli, const struct cli_phrase *phrase, const char *target,
                    json_t **answer);
