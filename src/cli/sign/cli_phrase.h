// SPDX-License-Identifier: ISC
#pragma once

/* The recovery phrase, from which the pool key for encrypted disks is derived. Its words come only
 * from the terminal, without echo, and never leave this process. */

#include "cli/common/cli.h"
#include "pool/admission/crypto.h"
#include "pool/keys/backup_key.h"

enum { CLI_PHRASE_TRIES = 3 };

struct cli_phrase {
    struct admission_key key; /* the public half of the recovery key */
    struct keys_pool_secret secret, sealing;
    struct backup_secret backup;
    struct backup_certificate certificate;
};

/* Prompts for the recovery phrase, and prompts again after a typing error. From then on, the
 * process does not dump core, and locks as much of its memory as it is allowed to. Prints any
 * error, and returns an exit code. The caller must wipe the result. */
int cli_phrase_ask(struct cli *cli, struct cli_phrase *phrase);

/* The same without cli_phrase_warn, because the phrase is being entered to seal this machine. */
int cli_phrase_ask_to_seal(struct cli *cli, struct cli_phrase *phrase);

/* Like cli_phrase_ask, but returns the recovery key itself, with its secret half. The caller must
 * wipe *pair. */
int cli_phrase_ask_pair(struct cli *cli, struct admission_keypair *pair);

/* Shows a new recovery phrase, and has the user type it back. */
int cli_phrase_new(struct cli *cli, struct cli_phrase *phrase);

/* Shows the phrase of a new pool on the terminal, even if standard output is redirected. Only its
 * public parts are returned; `certificate` may be NULL. */
int cli_phrase_found(struct admission_key *key, struct backup_certificate *certificate);

/* Prompts for the recovery phrase of any pool, and gives its keys to this machine's daemon. *answer
 * is the state of encryption, or NULL after an error; the caller releases it. Never call this on a
 * rented machine. */
int cli_phrase_enter(struct cli *cli, json_t **answer);

/* Lets a current phrase of this pool open its backups, and returns whether that worked. It prints
 * nothing, because the pool reports a problem for as long as its phrase is not enrolled. */
bool cli_phrase_enrol(struct cli *cli, const struct backup_certificate *certificate);

/* Warns the user before the phrase is entered, if the pool ever had a sealed machine and this
 * machine is not sealed. */
void cli_phrase_warn(struct cli *cli);

/* Like cli_phrase_send, but PUTs the given keys. */
int cli_phrase_send_keys(struct cli *cli, const struct keys_pool_secret *keys, size_t count,
                         const char *target, json_t **answer);
/* PUTs the secret, and on PPN OS the sealing key after it.
 * *answer, which the caller releases, is NULL after an error. */
int cli_phrase_send(struct cli *cli, const struct cli_phrase *phrase, const char *target,
                    json_t **answer);
