// SPDX-License-Identifier: ISC
#pragma once

/* What ppn revoke does around the revocation itself. All output goes to standard error. */

#include "base/id.h"
#include "cli/common/cli.h"

struct cli_revoked {
    const char *who;
    bool known; /* it was a member, with this id */
    struct ppn_node_id id;
    json_t *ports;
    json_t *keys; /* the state of encryption; may be NULL */
};

/* Call this before the revocation of `who`, because its name may then pass to another member. */
struct cli_revoked cli_revoked_before(struct cli *cli, const char *who);

/* Settles its ports by `word` ("keep", "close" or NULL), and names the members that do not confirm.
 * `code` is the exit code so far; it becomes FAILED if a port that was to be closed may still
 * answer. Releases the ports of `revoked`. */
int cli_revoked_after(struct cli *cli, struct cli_revoked *revoked, int code, const char *word,
                      bool may_ask);
