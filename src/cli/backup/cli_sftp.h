// SPDX-License-Identifier: ISC
#pragma once

/* Gets the client key and the host key for an SFTP repository, with OpenSSH's own programs. Both
 * functions print any error, and return an exit code. */

#include "cli/common/cli.h"
#include "services/backup/restic/restic_repository.h"

/* Adds "ssh_key" and "host_key" to `body`. The client key is created unless it exists
 * (cli_backup_key.h). The user confirms the server's host key unless it is in their known_hosts. */
int cli_sftp_keys(struct cli *cli, const struct restic_location *location, bool yes, json_t *body);
/* Adds the client key to the account by logging in once as the user, or explains how to do that by
 * hand. */
int cli_sftp_install(struct cli *cli, const struct restic_location *location, bool yes,
                     const char *host_key);
