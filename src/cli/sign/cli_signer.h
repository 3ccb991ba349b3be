// SPDX-License-Identifier: ISC
#pragma once

/* The types that all ways of signing share: with a key file, with cosigners on other machines, and
 * with an authority in a VM. cli_admin.h chooses between them. */

#include "cli/common/cli.h"
#include "pool/admission/admin/admin_key.h"
#include "pool/admission/admin/admin_log.h"
#include "pool/admission/author.h"

enum { CLI_KEYS_MAX = ADMISSION_SIGNATURES_MAX, CLI_PATH_MAX = 4096 };

/* --key FILE, repeatable: the first signs as the author, the others as its cosigners. --key at:KEY:
 * a cosigner on another machine, who gets the entry as a file (ppn sign). --key vm:NAME:FILE: the
 * authority in the VM of this name signs at the request of the key in FILE. */
struct cli_keys {
    uint32_t count;
    const char *paths[CLI_KEYS_MAX];
};

struct cli_authority;

/* The keys that sign an entry of the log. If `authority` is set, the admin key is in an authority VM,
 * and pairs[0] is the key of the person who operates that VM. */
struct cli_admin {
    bool broken; /* the queried node's log fails verification */
    struct admission *log;
    struct cli_authority *authority;
    const char *author_path; /* path of the author's key; NULL for the node's own key */
    int lock;                /* descriptor of the lock on that file plus 1, or 0 if none */
    uint32_t count;
    uint32_t away_count;
    struct admission_key away[CLI_KEYS_MAX]; /* the keys of cosigners on other machines */
    struct admission_keypair pairs[CLI_KEYS_MAX];
    struct admission_signer signers[CLI_KEYS_MAX];
};

/* Sends a signed log entry to the node. Returns an exit code. */
int cli_admin_submit(struct cli *cli, struct ppn_slice envelope);

/* Parses exactly 64 hexadecimal digits. */
bool cli_parse_hex(const char *text, uint8_t bytes[static 32]);
bool cli_parse_key(const char *text, struct admission_key *key);
