// SPDX-License-Identifier: ISC
#pragma once

/* For commands that sign log entries on the person's machine. They fetch the log and verify it from
 * the genesis. Then they make the entry, test it on that copy, and send it to the node. */

#include <stdbool.h>

#include "pool/admission/admin/admin_key.h"
#include "pool/admission/admin/admin_log.h"
#include "pool/admission/author.h"
#include "cli/common/cli.h"
#include "cli/sign/cli_ask.h"
#include "cli/sign/cli_signer.h"

/* Whether this command signs, and not the node: a key was named, here or before the command. */
bool cli_signs_here(const struct cli *cli, const struct cli_keys *keys);

/* Call it before the node's own admin key signs. Waits until the node has compared its log with
 * another member's, so that the key does not sign from an old copy. --force skips this if no other
 * member is left. Returns an exit code. */
int cli_own_key(struct cli *cli);

/* The options of commands that sign. CLI_KEYS adds each value of an option to a struct cli_keys. */
#define CLI_KEYS(list) .take = cli_take_admin_key, .keys = (list)
#define CLI_FORCE_OPTION                                                                           \
    {"--force",                                                                                    \
     "sign without comparing the admission log with another machine; use this only if your other " \
     "machines are permanently lost",                                                              \
     .take = cli_take_force}
#define CLI_SIGNING_OPTIONS(list)                                                                  \
    {"--key FILE",                                                                                 \
     "sign with this admin key (repeatable if several keys must sign); use at:KEY for a key on "   \
     "another machine (see ppn sign)",                                                             \
     CLI_KEYS(list)},                                                                              \
        CLI_FORCE_OPTION
int cli_take_admin_key(const struct cli_arg *arg);
int cli_take_force(const struct cli_arg *arg);

/* Fetches and verifies the log. Returns an exit code. Always call cli_admin_close afterwards. */
int cli_admin_open_log(struct cli *cli, struct cli_admin *admin);

/* The same, and opens the keys: the named ones, else the key of --node, else the node's own admin
 * key. */
int cli_admin_open(struct cli *cli, const struct cli_keys *keys, struct cli_admin *admin);
void cli_admin_close(struct cli_admin *admin);

/* Fills, signs, tries and submits the entry whose kind and content are set. Returns an exit
 * code. */
int cli_admin_sign(struct cli *cli, struct cli_admin *admin, struct admission_entry *entry);

/* Applies the option --rented or --relay to "rights" in the body of an admission. */
int cli_add_right(const struct cli_arg *arg);
/* Reads "rights" from a body or a node of the API. If absent: the default for own machines. */
uint32_t cli_take_rights(const json_t *body);
/* Whether the node that is asked runs on a rented machine; if it does not say, it counts as one.
 * Returns an exit code. */
int cli_on_rented(struct cli *cli, bool *rented);

/* Whether `who` is the name, fingerprint or id of this node. */
bool cli_node_meant(const json_t *node, const char *who);
/* The first such node in a list, or NULL. */
const json_t *cli_node_find(const json_t *nodes, const char *who);

/* ppn admit, deny and revoke with --key. body: "rights", "lease_seconds" and "labels"; the function
 * releases it. */
int cli_sign_admit(struct cli *cli, const struct cli_keys *keys, const char *who, json_t *body);
/* ppn invite with --key. body: "uses", "ttl_seconds", "rights", "lease_seconds" and "labels"; the
 * function releases it. */
int cli_sign_invite(struct cli *cli, const struct cli_keys *keys, json_t *body, json_t **answer);
int cli_sign_deny(struct cli *cli, const struct cli_keys *keys, const char *who);
/* vms: see cli_settle_vms, which comes between opening the keys and signing. */
int cli_sign_revoke(struct cli *cli, const struct cli_keys *keys, const char *who, const char *vms,
                    const char *reason);

/* Revokes a machine that has just been replaced. It prints only errors. */
int cli_sign_revoke_replaced(struct cli *cli, const struct cli_keys *keys,
                             const struct ppn_node_id *id);

/* ppn revoke --invite, with or without --key. who: the id that ppn invites shows. */
int cli_close_invite(struct cli *cli, const struct cli_keys *keys, const char *who,
                     const char *reason);

/* Prints how to close each open invite. A recovery cannot close them: it has no admin key. */
void cli_name_open_invites(const struct cli_admin *admin);

/* Closes the invites of a removed admin and prints each. If `now` is false, the removal is not in
 * force yet, and it only prints how to close them. It includes expired invites, because only the
 * member that lets a machine in checks the expiry. Returns an exit code. */
int cli_close_invites_of(struct cli *cli, struct cli_admin *admin, const struct admission_key *key,
                         bool now);

/* Warns, before a person confirms a revocation, that the node may have VMs that are unknown
 * here. */
void cli_warn_unseen(struct cli *cli, const char *who);

/* Keeps or ends the VMs of a node before it is revoked. who: as a person names it; how: "keep",
 * "stop", "kill", or NULL to ask when VMs run there. CLI_OK: go on. */
int cli_settle_vms(struct cli *cli, const char *who, const char *how);
