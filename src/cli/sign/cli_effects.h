// SPDX-License-Identifier: ISC
#pragma once

/* Reports what a decision about one member, such as a revocation, does to others. This runs after
 * the decision is in the log, so it cannot delay or undo it. All output goes to standard error. */

#include "cli/common/cli.h"
#include "lib/base/id.h"

/* A published port closes when the machine that signed it loses its `operate` permission or its
 * membership. Call this before such a decision. Returns NULL if the node does not list its
 * ports. */
json_t *cli_ports_before(struct cli *cli);

/* Prints the ports that have closed or opened since cli_ports_before. Releases `before`. */
void cli_ports_name(struct cli *cli, json_t *before);

/* What to do with such ports. A thief may have published a port, so no port is reopened without
 * consent. */
enum cli_ports {
    CLI_PORTS_NAME, /* only lists them */
    CLI_PORTS_ASK,  /* prompts on a terminal; otherwise like CLI_PORTS_NAME */
    CLI_PORTS_KEEP, /* publishes them again from the node that ppn is connected to */
    CLI_PORTS_CLOSE /* unpublishes them, so that no replacement of the machine opens them */
};

/* Applies `how` to the ports that a revocation closed. It also applies it to the ports that the
 * revoked machine signed, which stay valid if another machine has replaced it. `ids` are the
 * revoked machine's identities. Returns false if a port that should be closed may still be open.
 * Releases `before`. */
bool cli_ports_settle(struct cli *cli, json_t *before, const struct ppn_node_id *ids,
                      uint32_t id_count, enum cli_ports how);

/* Warns if the queried node may not list the ports that a replacement of `who` has opened. */
void cli_warn_unseen_ports(struct cli *cli, const char *who);

/* Waits some seconds for the members to confirm the last revocation, and names those that do
 * not. */
void cli_name_unconfirmed(struct cli *cli);

/* Warns if the queried node has a lease, because the ports that it publishes close when the lease
 * ends. */
void cli_warn_leased_signer(struct cli *cli);

/* Prints a note if the member `who` has different permissions from the member that it replaces. */
void cli_compare_replacement(struct cli *cli, const char *who, uint32_t old_rights);
