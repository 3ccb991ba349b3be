// SPDX-License-Identifier: ISC
#pragma once

/* What a decision about one machine does to the others. It is looked at after the decision is in
 * the log, so nothing here can delay or undo a revocation. All output goes to standard error. */

#include "cli/cli.h"

/* A published port closes when the machine that signed it loses the right `operate`, or is no
 * member any more. Call this before such a decision. NULL: the node does not list its ports. */
json_t *cli_ports_before(struct cli *cli);

/* A thief may have published a port, so only its owner's word opens it again. */
enum cli_ports { CLI_PORTS_CLOSE, CLI_PORTS_ASK /* on a terminal; else CLOSE */, CLI_PORTS_KEEP };

/* Names the ports that have closed since, and publishes the wanted ones again from the asked
 * node. Releases `before`. */
void cli_ports_settle(struct cli *cli, json_t *before, enum cli_ports how);

/* Waits some seconds for the members to confirm the last revocation, and names those that do
 * not. */
void cli_name_unconfirmed(struct cli *cli);

/* Warns if the asked node has a lease, because the ports that it publishes close with that. */
void cli_warn_leased_signer(struct cli *cli);

/* Tells if the member `who` has other rights than the one that it replaces. */
void cli_compare_replacement(struct cli *cli, const char *who, uint32_t old_rights);
