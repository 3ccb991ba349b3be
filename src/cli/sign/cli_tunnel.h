// SPDX-License-Identifier: ISC
#pragma once

/* Implements --node HOST[:PORT] --key FILE. A machine that is not a member reaches the API of a
 * node over its join port, and authenticates with an admin key. A child process listens on a
 * private socket and forwards each request through its own encrypted connection (pool/wire/channel.h).
 * It ends with the command. */

#include "pool/admission/admission.h"
#include "cli/common/cli.h"
#include "pool/wire/join.h"

struct cli_tunnel;

/* Does nothing without --node. Reads the key (and asks for its passphrase), sets cli->socket and
 * cli->tunnel; an exit code. */
int cli_tunnel_open(struct cli *cli);
/* For `ppn --node HOST recover`, the only command that needs no --key: authenticates with a recovery
 * key. The node receives only its public half and a signature. `network` is zero for any pool. */
int cli_tunnel_open_recovery(struct cli *cli, const struct admission_keypair *pair,
                             const struct ppn_hash *network);
void cli_tunnel_close(struct cli_tunnel *tunnel);

/* The key pair of --key; borrowed. */
const struct admission_keypair *cli_tunnel_pair(const struct cli_tunnel *tunnel);

/* Checks that the answering node is a member in this log. Errors: CONFLICT, UNAUTHORIZED. */
enum ppn_error cli_tunnel_check(const struct cli_tunnel *tunnel, const struct admission *log,
                                struct ppn_failure *failure) PPN_CHECK;

/* ---- cli_tunnel_pump.c: the child process ---- */

struct cli_tunnel_target {
    const char *host, *port;
    const struct admission_keypair *pair;
    struct ppn_hash network; /* zero: any network */
    bool recovers;           /* `pair` is a recovery key */
};

/* The node that answered; the parent process reads this. */
struct cli_tunnel_seen {
    struct ppn_node_id server;
    struct ppn_hash network;
};

/* The first message that came back. The caller zeroes it, and gives `data` its room. */
struct cli_tunnel_answer {
    bool came;
    struct cli_tunnel_seen seen;
    struct ppn_failure denial; /* of a STATUS that denies */
    struct ppn_writer data;    /* of DATA */
};

/* Sends one message instead of ADMIN, in the calling process. It blocks until the answer, or a timeout. */
void cli_tunnel_ask(const struct cli_tunnel_target *target, const struct wire_join_message *question,
                    struct cli_tunnel_answer *answer);

/* Takes connections of `listener` until `alive` ends. */
void cli_tunnel_run(const struct cli_tunnel_target *target, int listener, int alive,
                    struct cli_tunnel_seen *seen);
