// SPDX-License-Identifier: ISC
#pragma once

/* The steps of ppn revoke before and after the revocation itself. All output goes to standard
 * error. */

#include "cli/common/cli.h"
#include "lib/base/id.h"

struct cli_revoked {
    const char *who;
    bool known; /* `who` was a member, and had the id below */
    struct ppn_node_id id;
    json_t *ports;
    json_t *keys; /* the state of encryption; may be NULL */
};

/* Call this before the revocation of `who`, because its name may then pass to another member. */
struct cli_revoked cli_revoked_before(struct cli *cli, const char *who);

/* Keeps or closes the ports that the revoked machine published, as `word` says ("keep", "close" or
 * NULL), and names the members that have not confirmed the revocation. `code` is the exit code so
 * far; it becomes FAILED if a port to be closed may still answer. Frees what `revoked` holds. */
int cli_revoked_after(struct cli *cli, struct cli_revoked *revoked, int code, const char *word,
                      bool may_ask);
